package nodecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/knadh/koanf/providers/structs"
	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/wire"
)

const (
	// partTimeout limits the wait for one part of a bundle, and partBytes limits its size.
	partTimeout = cli.QueryTimeout + 5*time.Second
	partBytes   = 64 << 20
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
	cmd := &cobra.Command{
		Use: "bundle", Short: "Write a diagnostic bundle for a bug report",
		Long: `Write a .tar.gz file with the version, nodes, groups, links, consistency check results
and metrics of the cluster. With --data, the bundle also contains that node's
configuration, recent log, goroutine dump and heap profile.

The bundle contains no messages, tokens or keys. It does contain addresses and the names
of nodes, apps and users. Unavailable parts are skipped and listed in parts.json.`,
		Example: "  edge-node debug bundle\n  edge-node debug bundle --data ./fra-1\n  edge-node debug bundle --to fault.tar.gz --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.bundle(cmd.Context(), to)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "output file, which must not exist (default: starling-debug-TIME.tar.gz in the current folder)")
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

// bundle collects all parts concurrently and writes the bundle.
func (a *app) bundle(ctx context.Context, to string) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	sources := a.bundleSources(mesh)
	parts := make([]bundlePart, len(sources))
	var gathering sync.WaitGroup
	var telling sync.Mutex
	for i, name := range slices.Sorted(maps.Keys(sources)) {
		gathering.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, partTimeout)
			defer cancel()
			text, err := sources[name](ctx)
			parts[i] = bundlePart{Name: name, Bytes: len(text), text: text}
			said := cli.FormatBytes(int64(len(text)))
			if err != nil {
				parts[i] = bundlePart{Name: name, Lacking: cli.ErrorLine(err)}
				said = "skipped: " + parts[i].Lacking
			}
			telling.Lock()
			defer telling.Unlock()
			fmt.Fprintf(a.Stderr, "%s: %s\n", name, said)
		})
	}
	gathering.Wait()
	if err := ctx.Err(); err != nil {
		return err
	}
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

// bundleSources returns the function that fetches each part, by name.
func (a *app) bundleSources(mesh *home.Context) map[string]func(context.Context) ([]byte, error) {
	all := map[string]func(context.Context) ([]byte, error){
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
