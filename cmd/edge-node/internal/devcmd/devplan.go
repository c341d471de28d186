package devcmd

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/textfile"
)

// Options are the flags of dev.
type Options struct {
	Regions     []string
	Nodes       int
	port        int
	pagePort    int
	Data        string
	contentKeys string
	Limits      string
	wan         bool
	noSync      bool
	LogLevel    string
	FlagSet     func(flag string) bool // reports whether a flag was set
	lan         bool
	hosts       []string // this machine's LAN addresses, with --lan
	processes   bool
	restart     time.Duration
	Replace     time.Duration
	CertLife    time.Duration
	ai          assistant
}

// devFormat is the version of devFile.
const devFormat = 1

// devFile is the content of DIR/dev.json. With it, the next start on DIR creates the same
// cluster, possibly on other ports.
type devFile struct {
	Format  int      `json:"format"`
	Cluster string   `json:"cluster"`
	Regions []string `json:"regions"`
	Nodes   int      `json:"nodes"`
	Groups  int      `json:"groups_per_region"`
	Survive string   `json:"survive"`
	Gossip  []byte   `json:"gossip_key"`
	// Keys sign tokens, by app.
	Keys map[string]home.Key `json:"keys"`
	// AutoGroups lets the regions grow. Groups is then only their initial number, for older releases.
	AutoGroups bool `json:"auto_groups,omitzero"`
}

// maxDevNodes limits the size of a dev cluster.
const maxDevNodes = 64

// Plan is a cluster that is ready to start.
type Plan struct {
	devFile
	Dir      string
	root     *identity.Authority
	signers  map[string]*identity.Authority // by region
	Peers    []starling.Peer
	Configs  []starling.Config
	CertLife time.Duration
	Bound    []nodecmd.Sockets // one for each node; closed before a child process starts
	Close    func()            // releases the folder and the ports' reservations
}

// NewPlan creates or reuses the folder, binds the ports and writes the nodes' files.
func NewPlan(o Options) (plan *Plan, err error) {
	p := &Plan{Dir: o.Data, Close: func() {}}
	defer func() {
		if err != nil {
			p.Release()
		}
	}()
	if err := p.Open(o); err != nil {
		return nil, err
	}
	if err := p.Bind(o.port); err != nil {
		return nil, err
	}
	p.CertLife = o.CertLife
	if err := errors.Join(p.Authorities(), p.Identify()); err != nil {
		return nil, err
	}
	for _, n := range p.Peers {
		if err := p.Node(n, o); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// Release frees the resources that NewPlan acquired.
func (p *Plan) Release() {
	for _, s := range p.Bound {
		s.Close()
	}
	p.Close()
}

// Open locks the folder and reads or writes dev.json.
func (p *Plan) Open(o Options) error {
	temporary := o.Data == ""
	if temporary {
		dir, err := os.MkdirTemp("", temporaryPrefix)
		if err != nil {
			return err
		}
		p.Dir = dir
		p.Close = func() { _ = os.RemoveAll(dir) }
	}
	if err := os.MkdirAll(p.Dir, 0o700); err != nil {
		return err
	}
	dir, err := filepath.Abs(p.Dir)
	if err != nil {
		return err
	}
	p.Dir = dir
	unlock, err := lockFile(filepath.Join(p.Dir, "dev.lock"))
	if err != nil {
		return err
	}
	remove := p.Close
	p.Close = func() { unlock(); remove() }
	if err := p.load(o); err != nil {
		return err
	}
	for _, region := range p.Regions {
		for i := range p.Nodes {
			p.Peers = append(p.Peers, starling.Peer{ID: fmt.Sprintf("%s-%d", region, i+1), Region: region})
		}
	}
	return nil
}

// errLocked means that another dev process uses the folder.
var errLocked = errors.New("is in use by another edge-node process")

func (p *Plan) load(o Options) error {
	path := filepath.Join(p.Dir, "dev.json")
	b, err := textfile.Read(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		p.devFile = newDevFile(o)
		if b, err = json.MarshalIndent(p.devFile, "", "  "); err != nil {
			return err
		}
		return home.WriteFile(path, append(b, '\n'))
	case err != nil:
		return err
	}
	if err := json.Unmarshal(b, &p.devFile); err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	switch {
	case p.Format > devFormat:
		return fmt.Errorf("data folder %s is from a newer release (format %d; this release supports %d): use the newer release or another --data folder", p.Dir, p.Format, devFormat)
	case o.FlagSet("regions") && !slices.Equal(o.Regions, p.Regions), o.FlagSet("nodes") && o.Nodes != p.Nodes:
		return fmt.Errorf("data folder %s contains a cluster with regions %v and %s per region: omit --regions and --nodes, or use another --data folder", p.Dir, p.Regions, cli.Plural(p.Nodes, "node"))
	}
	return nil
}

func newDevFile(o Options) devFile {
	f := devFile{
		Format: devFormat, Cluster: cli.DevCluster, Regions: o.Regions, Nodes: o.Nodes, AutoGroups: true,
		Survive: "node", Gossip: nodecmd.NewSecret(), Keys: make(map[string]home.Key),
	}
	if len(o.Regions) >= 3 {
		f.Survive = "region"
	}
	f.Groups = geo.GroupsFor(geo.Survive(f.Survive), f.Nodes)
	for _, app := range []string{cli.DevApp, directory.SystemApp} {
		f.Keys[app] = home.Key{ID: app + "-dev", Secret: nodecmd.NewSecret()}
	}
	return f
}

// Bind binds a port for each node.
func (p *Plan) Bind(first int) error {
	for i := range p.Peers {
		s, err := p.listen(first, i)
		if err != nil {
			return err
		}
		p.Bound = append(p.Bound, s)
		p.Peers[i].Addr = s.Addr()
	}
	return nil
}

func (p *Plan) listen(first, node int) (nodecmd.Sockets, error) {
	if first > 0 {
		return nodecmd.Listen(net.JoinHostPort("127.0.0.1", strconv.Itoa(first+node)))
	}
	// A child process opens its port later, and again after a crash. Meanwhile, another cluster must not take it.
	s, reservation, err := nodecmd.ListenReserved("127.0.0.1")
	if err == nil {
		release := p.Close
		p.Close = func() {
			_ = reservation.Close()
			release()
		}
	}
	return s, err
}

// Authorities loads or creates the root CA and the regional CAs. The first node is the signer.
func (p *Plan) Authorities() error {
	first := filepath.Join(p.Dir, p.Peers[0].ID)
	p.signers = map[string]*identity.Authority{}
	root, err := nodecmd.LoadAuthority(p.Dir, "ca")
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, identity.ErrNoAuthorities) {
		if root, err = identity.NewRoot(p.Cluster, time.Now()); err == nil {
			err = errors.Join(nodecmd.SaveAuthority(p.Dir, "ca", root), home.WriteFile(filepath.Join(p.Dir, "gossip.key"), nodecmd.EncodeSecret(p.Gossip)))
		}
	}
	if err != nil {
		return err
	}
	p.root = root
	for _, region := range p.Regions {
		dir := filepath.Join(first, starling.SignerFolder)
		a, err := nodecmd.LoadAuthority(dir, region)
		if errors.Is(err, fs.ErrNotExist) {
			if a, err = root.ForRegion(region, time.Now()); err == nil {
				err = nodecmd.SaveAuthority(dir, region, a)
			}
		}
		if err != nil {
			return err
		}
		p.signers[region] = a
	}
	return nil
}

// Identify gives each node a key, if it has none from an earlier start, and a
// certificate.
func (p *Plan) Identify() error {
	for i := range p.Peers {
		n := &p.Peers[i]
		dir := filepath.Join(p.Dir, n.ID)
		key, err := nodecmd.NodeKey(dir)
		if err != nil {
			return err
		}
		chain, err := p.signers[n.Region].Sign(identity.Request{Node: n.ID, Region: n.Region, Key: key.Public(), Life: p.CertLife}, time.Now())
		if err != nil {
			return err
		}
		if err := home.WriteFile(filepath.Join(dir, "node.crt"), chain); err != nil {
			return err
		}
		_ = os.Remove(filepath.Join(dir, clock.File)) // a dev cluster is often off for days, and trusts the clock
		if n.Key, err = nodecmd.PublicKey(key); err != nil {
			return err
		}
		n.Signer = i == 0
	}
	return nil
}

// Node writes a node's configuration.
func (p *Plan) Node(n starling.Peer, o Options) error {
	dir := filepath.Join(p.Dir, n.ID)
	cfg := starling.DefaultConfig()
	cfg.Cluster, cfg.Node, cfg.Region, cfg.Listen, cfg.Data = p.Cluster, n.ID, n.Region, n.Addr, dir
	cfg.Peers = p.Peers
	cfg.TLS = starling.TLS{
		CA:   filepath.Join(p.Dir, "ca.crt"),
		Cert: filepath.Join(dir, "node.crt"),
		Key:  filepath.Join(dir, "node.key"),
	}
	cfg.GossipKey = filepath.Join(p.Dir, "gossip.key")
	cfg.Survive, cfg.GroupsPerRegion = p.Survive, p.Groups
	if p.AutoGroups {
		cfg.GroupsPerRegion = 0
	}
	cfg.ReplaceAfter, cfg.CertLife = o.Replace.String(), o.CertLife.String()
	for _, network := range o.ai.networks() {
		cfg.HookNetworks = append(cfg.HookNetworks, network.String())
	}
	cfg.Limits, cfg.WAN, cfg.LogLevel, cfg.NoSync = o.Limits, o.wan, o.LogLevel, o.noSync
	for _, app := range []string{cli.DevApp, directory.SystemApp} {
		k := p.Keys[app]
		cfg.Apps = append(cfg.Apps, starling.App{
			Name: app, Open: true, Homes: p.Regions, Calls: app == cli.DevApp, Locality: app == cli.DevApp && o.wan,
			Keys: []starling.AppKey{{ID: k.ID, Secret: base64.StdEncoding.EncodeToString(k.Secret)}},

			UserSearch: app == cli.DevApp,
		})
	}
	if o.contentKeys != "" {
		file, err := filepath.Abs(o.contentKeys)
		if err != nil {
			return err
		}
		cfg.ContentKeys = file
	}
	if err := cfg.Check(); err != nil {
		return err
	}
	p.Configs = append(p.Configs, cfg)
	return nodecmd.WriteNodeFile(cfg)
}

func (p *Plan) ConfigFile(i int) string { return filepath.Join(p.Dir, p.Peers[i].ID, nodecmd.NodeFile) }
