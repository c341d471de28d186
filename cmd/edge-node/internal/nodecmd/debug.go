package nodecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/knadh/koanf/providers/structs"
	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/internal/gateway/adminsocket"
	"github.com/starling-im/starling/wire"
)

const (
	// partTimeout limits the wait for one part of a bundle, and partBytes limits its size.
	partTimeout = cli.QueryTimeout + 5*time.Second
	partBytes   = 64 << 20
	cpuPart     = "node/cpu.pprof"
)

func (a *app) debugCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "debug", Short: "Collect diagnostic information", GroupID: cli.GroupMesh,
		Long: `Collect diagnostic information from a running cluster. For a quick diagnosis, try
"edge-node check", "edge-node groups" and "edge-node nodes list".`,
		Example: "  edge-node debug bundle --data ./fra-1",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.bundleCommand())
	return cmd
}

func (a *app) bundleCommand() *cobra.Command {
	var to string
	var cpu time.Duration
	cmd := &cobra.Command{
		Use: "bundle", Short: "Write a diagnostic bundle for a bug report",
		Long: `Write a .tar.gz file with the version, nodes, groups, links, consistency check results
and metrics of the cluster. With --data, the bundle also contains that node's
configuration, recent log, goroutine dump and heap profile. With --cpu, the node also
records a CPU profile for that long, while it keeps serving. It records one at a time.

The bundle contains no messages, tokens or keys. It does contain addresses and the names
of nodes, apps and users. Unavailable parts are skipped and listed in parts.json.
If the CPU profile is one of them, the command writes the bundle and exits with status 1.`,
		Example: `  edge-node debug bundle
  edge-node debug bundle --data ./fra-1
  edge-node debug bundle --data ./fra-1 --cpu 30s
  edge-node debug bundle --to fault.tar.gz --json`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case cpu < 0 || cpu > adminsocket.MaxCPUProfile:
				return cli.Usagef("invalid --cpu %v: must be between 0 and %v", cpu, adminsocket.MaxCPUProfile)
			case cpu > 0 && a.Data == "":
				return cli.Usagef("--cpu needs --data: run this command on the node's machine")
			}
			return a.bundle(cmd.Context(), to, cpu)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "output file, which must not exist (default: starling-debug-TIME.tar.gz in the current folder)")
	cmd.Flags().DurationVar(&cpu, "cpu", 0, "add a CPU profile of this length, at most 2m (needs --data)")
	cli.Must(cmd.MarkFlagFilename("to", "tar.gz"))
	return cmd
}

// bundlePart is one file of a bundle, or the error that prevented it.
type bundlePart struct {
	Name    string `json:"name"`
	Bytes   int    `json:"bytes"`
	Lacking string `json:"lacking,omitempty"`
	text    []byte
}

// collectPart fetches one part within a time.
func collectPart(ctx context.Context, name string, source partSource, timeout time.Duration) bundlePart {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	text, err := source(ctx)
	if err != nil {
		return bundlePart{Name: name, Lacking: cli.ErrorLine(err)}
	}
	return bundlePart{Name: name, Bytes: len(text), text: text}
}

func (p bundlePart) progress() string {
	if p.Lacking != "" {
		return p.Name + ": skipped: " + p.Lacking
	}
	return p.Name + ": " + cli.FormatBytes(int64(p.Bytes))
}

// profileCPU has the node of --data record a CPU profile.
func (a *app) profileCPU(ctx context.Context, length time.Duration) bundlePart {
	fmt.Fprintf(a.Stderr, "%s: recording for %v\n", cpuPart, length)
	timeout := length + partTimeout
	address := "http://node/v1/debug/cpu?duration=" + url.QueryEscape(length.String())
	part := collectPart(ctx, cpuPart, func(ctx context.Context) ([]byte, error) {
		return fetch(ctx, cli.AdminClient(a.Data, timeout), address)
	}, timeout)
	fmt.Fprintln(a.Stderr, part.progress())
	return part
}

// bundle collects the parts and writes the bundle. The CPU profile comes first, so that it does not
// show the work for the other parts, and the log covers its time.
func (a *app) bundle(ctx context.Context, to string, cpu time.Duration) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	if err := checkBundleFile(to); err != nil {
		return err
	}
	var profile bundlePart
	if cpu > 0 {
		profile = a.profileCPU(ctx, cpu)
	}
	sources := a.bundleSources(mesh)
	parts := make([]bundlePart, len(sources))
	var gathering sync.WaitGroup
	var telling sync.Mutex
	for i, name := range slices.Sorted(maps.Keys(sources)) {
		gathering.Go(func() {
			parts[i] = collectPart(ctx, name, sources[name], partTimeout)
			telling.Lock()
			defer telling.Unlock()
			fmt.Fprintln(a.Stderr, parts[i].progress())
		})
	}
	gathering.Wait()
	if err := ctx.Err(); err != nil {
		return err
	}
	if cpu > 0 {
		parts = append(parts, profile)
	}
	if err := a.saveBundle(to, parts); err != nil || profile.Lacking == "" {
		return err
	}
	return fmt.Errorf("the bundle has no CPU profile: %s", profile.Lacking)
}

// saveBundle writes the bundle and prints its name.
func (a *app) saveBundle(to string, parts []bundlePart) error {
	file, size, err := writeBundle(to, time.Now().UTC(), parts)
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(struct {
			File  string       `json:"file"`
			Bytes int64        `json:"bytes"`
			Parts []bundlePart `json:"parts"`
		}{file, size, parts})
	}
	if a.Data == "" {
		fmt.Fprintln(a.Stderr, "To include a node's log, configuration and profiles, run this command on that node's machine with --data.")
	}
	_, err = fmt.Fprintf(a.Stdout, "%s, %s\n", file, cli.FormatBytes(size))
	return err
}

// A partSource fetches one part.
type partSource func(context.Context) ([]byte, error)

// bundleSources returns the source of each part, by name.
func (a *app) bundleSources(mesh *home.Context) map[string]partSource {
	all := map[string]partSource{
		"version.json": func(context.Context) ([]byte, error) { return json.Marshal(cli.BuildInfo()) },
		"groups.json":  a.Groups,
	}
	for _, q := range []*wire.Query{admin.Members.Query(admin.NoArgs{}), admin.Links.Query(admin.NoArgs{}), admin.Check.Query(admin.NoArgs{})} {
		all[q.What+".json"] = func(ctx context.Context) ([]byte, error) { return a.Query(ctx, q) }
	}
	for _, n := range mesh.Nodes {
		all["metrics/"+n.ID+".txt"] = func(ctx context.Context) ([]byte, error) {
			nodes, err := nodeClient(mesh)
			if err != nil {
				return nil, err
			}
			defer nodes.CloseIdleConnections()
			return fetch(ctx, nodes, "https://"+n.Addr+"/metrics")
		}
	}
	if a.Data == "" {
		return all
	}
	node := cli.AdminClient(a.Data, partTimeout)
	for name, part := range map[string]string{"log.jsonl": "log", "goroutines.txt": "goroutine", "heap.pprof": "heap"} {
		all["node/"+name] = func(ctx context.Context) ([]byte, error) { return fetch(ctx, node, "http://node/v1/debug/"+part) }
	}
	all["node/config.json"] = func(ctx context.Context) ([]byte, error) {
		text, err := fetch(ctx, node, "http://node/v1/debug/config")
		if err != nil {
			return nil, err
		}
		var cfg starling.Config
		if err := json.Unmarshal(text, &cfg); err != nil {
			return nil, err
		}
		named, err := structs.Provider(cfg, "koanf").Read() // use the key names of the reference
		if err != nil {
			return nil, err
		}
		return json.MarshalIndent(named, "", "  ")
	}
	return all
}

// fetch returns the response body of a URL.
func fetch(ctx context.Context, c *http.Client, address string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	answer, err := c.Do(q)
	if err != nil {
		return nil, errors.Unwrap(err) // drop the *url.Error, which repeats the address
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, partBytes))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %.200s", answer.Status, text)
	}
	return text, err
}
