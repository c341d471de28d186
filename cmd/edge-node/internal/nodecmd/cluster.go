package nodecmd

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/shellcmd"
)

// clusterOptions are the flags of cluster init.
type clusterOptions struct {
	dir      string
	cluster  string
	regions  []string
	node     string
	listen   string
	addr     string // the address that this node advertises
	zone     string
	survive  string
	app      string
	noApp    bool
	openApp  bool
	certLife time.Duration
	groups   int // per region; 0 is automatic
	// customize, if set, completes the configuration before it is checked and written.
	customize func(*starling.Config) error
}

const openAppMeaning = "a message to an unused room ID creates a room that all its users can read"

// OfflineFolder is the subfolder of the first node's data folder with the keys to store offline.
const OfflineFolder = "offline"

func (a *app) clusterCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cluster", Short: "Create a cluster or add a region", GroupID: cli.GroupNodes,
		Long: `Create a cluster or add a region.

The nodes of a cluster authenticate each other with certificates under one root CA. New
nodes join with a token; see "edge-node join-token". You need the root CA to add a
region later.`,
		Example: "  edge-node cluster init ./fra-1 --regions fra,iad\n  edge-node cluster region sin --data ./fra-1 --offline /media/usb/offline",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.clusterInitCommand(), a.clusterRegionCommand())
	return cmd
}

func (a *app) clusterInitCommand() *cobra.Command {
	o := clusterOptions{}
	cmd := &cobra.Command{
		Use: "init DIR", Short: "Create a cluster and its first node",
		Long: `Create a cluster, and the data folder of its first node in DIR. The node is in the first
region of --regions. DIR contains:

  offline/     the root CA; move this folder to offline storage
  signer/      one CA per region, which this node uses to sign certificates
  node.*       this node's configuration, certificate and key
  gossip.key   the secret that all nodes share

Nodes do not need the root key. You need it only to add a region, or to renew a region's
CA after five years; see "edge-node cluster region".`,
		Example: `  edge-node cluster init ./fra-1 --regions fra,iad
  edge-node run --data ./fra-1
  edge-node join-token create --data ./fra-1 --region iad`,
		Args: cli.RequireArgs("DIR"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			o.dir = args[0]
			if o.noApp && (o.openApp || cmd.Flags().Changed("app")) {
				return cli.Usagef("--no-app cannot be combined with --app or --open-app")
			}
			if err := o.check(); err != nil {
				return err
			}
			if err := a.initCluster(o); err != nil {
				return fmt.Errorf("cannot create the cluster: %w", err)
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.regions, "regions", nil, "regions of the cluster, starting with this node's region; use airport codes, such as fra, so that locations are known")
	f.StringVar(&o.cluster, "cluster", "starling", "cluster name, included in every certificate")
	f.StringVar(&o.node, "node", "", "ID of this node (default: REGION-1)")
	f.StringVar(&o.listen, "listen", "127.0.0.1:7400", "host:port at which other nodes reach this node")
	f.StringVar(&o.zone, "zone", "", "availability zone of this node (optional)")
	f.StringVar(&o.survive, "survive", string(geo.SurviveNode), "failure that rooms must survive: node (needs three nodes in the region, or borrowed voters), region (needs three regions) or none")
	f.StringVar(&o.app, "app", "demo", "name of the first app")
	f.BoolVar(&o.noApp, "no-app", false, "do not create an app; add one later with apps create")
	f.BoolVar(&o.openApp, "open-app", false, "make the first app open: "+openAppMeaning)
	f.DurationVar(&o.certLife, "cert-life", identity.NodeLife, "lifetime of node certificates; nodes renew them after two thirds of this time")
	cli.Must(cmd.RegisterFlagCompletionFunc("regions", cobra.FixedCompletions(geo.Pops().Regions(), cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("survive", cobra.FixedCompletions([]string{string(geo.SurviveRegion), string(geo.SurviveNode), string(geo.SurviveNone)}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func (o *clusterOptions) check() error {
	switch {
	case len(o.regions) == 0 || slices.Contains(o.regions, ""):
		return cli.Usagef("--regions requires region names, such as fra,iad")
	case len(slices.Compact(slices.Sorted(slices.Values(o.regions)))) != len(o.regions):
		return cli.Usagef("--regions contains a duplicate region: list each region once")
	}
	if o.node == "" {
		o.node = o.regions[0] + "-1"
	}
	if !cli.IsAddr(o.listen) {
		return cli.Usagef("invalid --listen %q: must be host:port", o.listen)
	}
	o.addr = cmp.Or(o.addr, o.listen)
	for _, r := range o.regions {
		if err := identity.CheckName("region", r); err != nil {
			return cli.Usagef("--regions: %v", err)
		}
	}
	return nil
}

// createAtomically creates a cluster in an empty or missing folder. On failure it leaves nothing behind.
func (o *clusterOptions) createAtomically() (dir string, cfg starling.Config, err error) {
	entries, err := dataEntries(o.dir)
	existed := err == nil
	if len(entries) > 0 {
		return "", cfg, fmt.Errorf("%s is not empty: specify an empty or new folder", o.dir)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", cfg, err
	}
	if dir, err = filepath.Abs(o.dir); err != nil {
		return "", cfg, err
	}
	if cfg, err = o.make(dir); err != nil && existed {
		return "", cfg, errors.Join(err, emptyDataFolder(dir))
	} else if err != nil {
		return "", cfg, errors.Join(err, os.RemoveAll(dir))
	}
	return dir, cfg, nil
}

// dataEntries lists a data folder, without the entries that a new file system already has.
func dataEntries(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return e.IsDir() && slices.Contains([]string{"lost+found", ".snapshot", ".zfs"}, e.Name())
	}), err
}

// emptyDataFolder deletes the contents of a folder, which may be a mount point.
func emptyDataFolder(dir string) error {
	entries, err := dataEntries(dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return err
}

// initCluster creates a cluster and prints the next steps.
func (a *app) initCluster(o clusterOptions) error {
	dir, cfg, err := o.createAtomically()
	if err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(struct {
			Cluster string   `json:"cluster"`
			Node    string   `json:"node"`
			Data    string   `json:"data"`
			Regions []string `json:"regions"`
			Offline string   `json:"offline"`
		}{o.cluster, o.node, dir, o.regions, filepath.Join(dir, OfflineFolder)})
	}
	fmt.Fprintf(a.Stdout, `Created cluster %q. %s is the data folder of the first node, %s.

Move %s to offline storage. Nodes run without this folder.
It contains the root CA: anyone who has it can add nodes to the cluster.

Next, start the node and create a join token for another node:

  %s
  %s
%s`, o.cluster, o.dir, cfg.Node, filepath.Join(o.dir, OfflineFolder),
		shellcmd.Format("%s run --data %s", cli.ProgramName(), o.dir),
		shellcmd.Format("%s join-token create --data %s --region %s",
			cli.ProgramName(), o.dir, o.regions[len(o.regions)-1]),
		requiredNodes[geo.Survive(o.survive)])
	return nil
}

// requiredNodes describes the nodes that each survive setting needs.
var requiredNodes = map[geo.Survive]string{
	geo.SurviveNode:   "\nRooms survive a node failure when their region has three nodes.\n",
	geo.SurviveRegion: "\nRooms survive a region failure when three regions have nodes.\n",
}

func (o *clusterOptions) make(dir string) (starling.Config, error) {
	now := time.Now()
	root, err := identity.NewRoot(o.cluster, now)
	if err != nil {
		return starling.Config{}, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return starling.Config{}, err
	}
	errs := []error{SaveAuthority(filepath.Join(dir, OfflineFolder), "root", root), home.WriteFile(filepath.Join(dir, "ca.crt"), root.RootPEM())}
	var own *identity.Authority
	for i, region := range o.regions {
		authority, err := root.ForRegion(region, now)
		if err != nil {
			return starling.Config{}, err
		}
		if i == 0 {
			own = authority
		}
		errs = append(errs, SaveAuthority(filepath.Join(dir, starling.SignerFolder), region, authority))
	}
	key, err := NodeKey(dir)
	if err != nil {
		return starling.Config{}, err
	}
	host, _, _ := net.SplitHostPort(o.addr)
	chain, err := own.Sign(identity.Request{Node: o.node, Region: o.regions[0], Hosts: []string{host}, Key: key.Public(), Life: o.certLife}, now)
	if err != nil {
		return starling.Config{}, err
	}
	public, err := PublicKey(key)
	if err != nil {
		return starling.Config{}, err
	}
	cfg := nodeConfig(dir, o.cluster, o.node, o.regions[0], o.listen)
	cfg.Peers = []starling.Peer{{ID: o.node, Region: o.regions[0], Addr: o.addr, Key: public, Signer: true}}
	cfg.Regions, cfg.Zone, cfg.Survive, cfg.CertLife = o.regions, o.zone, o.survive, o.certLife.String()
	cfg.GroupsPerRegion = o.groups
	apps := []string{o.app, directory.SystemApp}
	if o.noApp {
		apps = apps[1:]
	}
	for _, app := range apps {
		cfg.Apps = append(cfg.Apps, starling.App{
			Name: app, // without Homes, it may also use the regions that are added later
			Open: o.openApp || app == directory.SystemApp,
			Keys: []starling.AppKey{{ID: app + "-1", Secret: base64.StdEncoding.EncodeToString(NewSecret())}},
		})
	}
	if o.customize != nil {
		if err := o.customize(&cfg); err != nil {
			return cfg, err
		}
	}
	if err := cfg.Check(); err != nil {
		return cfg, err
	}
	return cfg, errors.Join(append(errs,
		home.WriteFile(cfg.TLS.Cert, chain),
		home.WriteFile(cfg.GossipKey, EncodeSecret(NewSecret())),
		WriteNodeFile(cfg),
	)...)
}

// nodeConfig returns the configuration of a node that keeps all its files in its data folder.
func nodeConfig(dir, cluster, node, region, listen string) starling.Config {
	cfg := starling.DefaultConfig()
	cfg.Cluster, cfg.Node, cfg.Region, cfg.Listen, cfg.Data = cluster, node, region, listen, dir
	cfg.TLS = starling.TLS{CA: filepath.Join(dir, "ca.crt"), Cert: filepath.Join(dir, "node.crt"), Key: filepath.Join(dir, "node.key")}
	cfg.GossipKey = filepath.Join(dir, "gossip.key")
	return cfg
}

// requireRegion validates a required region.
func requireRegion(region string) error {
	if strings.TrimSpace(region) == "" {
		return cli.Usagef("missing --region: specify a region of the cluster")
	}
	return nil
}
