package nodecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/ops/catchup"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// joinOptions are the flags with which run creates a new node.
type joinOptions struct {
	init      []string
	noApp     bool
	openApp   bool
	marker    string
	join      string
	token     string
	tokenFile string
	advertise string
	// customize, if set, changes a joined node's configuration before it is written.
	customize func(*starling.Config, starling.Enrolled) error
}

func (o *joinOptions) flags(f *pflag.FlagSet) {
	f.StringSliceVar(&o.init, "init", nil, "create a new cluster with these regions, starting with this node's region (ignored after the first start)")
	f.BoolVar(&o.noApp, "no-app", false, "with --init, do not create the app demo (ignored after the first start; $STARLING_NO_APP)")
	f.BoolVar(&o.openApp, "open-app", false,
		"with --init, make the app demo open: "+openAppMeaning+" (ignored after the first start; $STARLING_OPEN_APP)")
	f.StringVar(&o.marker, "init-marker", "", "with --init, a file on another disk that records that the cluster exists; an empty data folder then needs a join token ($STARLING_INIT_MARKER)")
	f.StringVar(&o.join, "join", "", "host:port of a cluster node to join through ($STARLING_JOIN; default: the address in the token)")
	f.StringVar(&o.token, "token", "", `join token from "edge-node join-token create" ($STARLING_TOKEN)`)
	f.StringVar(&o.tokenFile, "token-file", "", "file that contains the join token")
	f.StringVar(&o.advertise, "advertise", "", "host:port at which other nodes reach this node (default: --public-address, or else --listen)")
}

// initFirstNode initializes an empty data folder as the first node of a new cluster.
func (o *joinOptions) initFirstNode(l *loaded) error {
	cfg := l.Config
	life, err := time.ParseDuration(cfg.CertLife)
	if err != nil {
		return cli.Usagef("invalid --cert-life %q: must be a duration, such as 720h", cfg.CertLife)
	}
	addr := cmp.Or(o.advertise, cfg.Listen)
	switch host, _, _ := net.SplitHostPort(addr); {
	case !cli.IsAddr(addr):
		return cli.Usagef("invalid --advertise %q: must be host:port", o.advertise)
	case host == "" || net.ParseIP(host).IsUnspecified():
		return cli.Usagef("missing --advertise: specify the HOST:PORT at which other nodes reach this node")
	}
	c := clusterOptions{
		dir: cfg.Data, cluster: cfg.Cluster, regions: o.init, node: cfg.Node, listen: cfg.Listen, addr: addr,
		zone: persistentZone(cfg), survive: cfg.Survive, certLife: life,
		app: cli.DevApp, noApp: o.noApp, openApp: o.openApp,
	}
	c.customize = func(node *starling.Config) error {
		node.PublicAddress = persistentPublicAddress(cfg)
		return nil
	}
	if l.from["groups_per_region"] != fromDefault {
		c.groups = cfg.GroupsPerRegion
	}
	if err := c.check(); err != nil {
		return err
	}
	_, _, err = c.createAtomically()
	return err
}

// A RefusedError means that a cluster refused to admit this node.
type RefusedError struct{ reason error }

func (e *RefusedError) Error() string { return "cannot join the cluster: " + e.reason.Error() }

func (e *RefusedError) Unwrap() error { return e.reason }

// requested reports whether flags or variables ask to join a cluster.
func (o *joinOptions) requested() bool {
	return o.join != "" || o.token != "" || o.tokenFile != "" || os.Getenv(EnvPrefix+"TOKEN") != ""
}

// invitation combines a join token with the address of a node that accepts it.
func invitation(token, addr string) string { return token + "@" + addr }

// parseInvitation returns the token of an invitation. It uses the invitation's address unless
// one is already set. It also accepts a bare token.
func (o *joinOptions) parseInvitation() (token string, err error) {
	text, err := o.readToken()
	if err != nil {
		return "", err
	}
	token, addr, _ := strings.Cut(text, "@")
	if o.join = cmp.Or(o.join, os.Getenv(EnvPrefix+"JOIN"), addr); o.join == "" {
		return "", cli.Usagef("the join token contains no address: specify a cluster node with --join")
	}
	return token, nil
}

// readToken returns the token text from the flag, the file or the environment.
func (o *joinOptions) readToken() (string, error) {
	if o.token != "" && o.tokenFile != "" {
		return "", cli.Usagef("cannot use --token with --token-file")
	}
	if o.tokenFile != "" {
		text, err := textfile.Read(o.tokenFile)
		return strings.TrimSpace(string(text)), err
	}
	text := cmp.Or(o.token, os.Getenv(EnvPrefix+"TOKEN"))
	if text == "" {
		return "", cli.Usagef(`--join requires a token: set --token, --token-file or $%sTOKEN; create a token with "edge-node join-token create"`, EnvPrefix)
	}
	return text, nil
}

// enroll joins a cluster and initializes the data folder. The node's ID, region and address come
// from cfg.
func (a *app) enroll(ctx context.Context, o joinOptions, cfg starling.Config) error {
	text, err := o.parseInvitation()
	if err != nil {
		return err
	}
	switch {
	case !cli.IsAddr(o.join):
		return cli.Usagef("invalid --join %q: must be host:port", o.join)
	case o.advertise != "" && !cli.IsAddr(o.advertise):
		return cli.Usagef("invalid --advertise %q: must be host:port", o.advertise)
	}
	token, err := identity.ParseToken(text)
	if err != nil {
		return &RefusedError{err}
	}
	if cfg.Region == "" {
		cfg.Region = token.Region
	}
	dir, err := filepath.Abs(cfg.Data)
	if err != nil {
		return err
	}
	draft := newNode(dir, token.Cluster, cmp.Or(cfg.Node, "new"), token.Region, cfg)
	draft.Peers = []starling.Peer{{ID: draft.Node, Region: draft.Region, Addr: cfg.Listen}}
	if err := cmp.Or(draft.Check(), o.checkReachable(cfg)); err != nil {
		return err // before the token is used up
	}
	if err := checkPortFree(cfg.Listen); err != nil {
		return err
	}
	key, err := NodeKey(dir)
	if err != nil {
		return err
	}
	csr, err := identity.SigningRequest(key, cfg.Node)
	if err != nil {
		return err
	}
	request, err := json.Marshal(starling.Enrollment{V: 1, Token: text, CSR: csr, Node: cfg.Node, Region: cfg.Region, Addr: cmp.Or(o.advertise, cfg.Listen)})
	if err != nil {
		return err
	}
	conn, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return err
	}
	defer conn.Close()
	q := mesh.Question{Addr: o.join, Cluster: token.Cluster, Pin: token.Pin, Region: token.Region, Request: request, Conn: conn}
	if q.DialTCP, err = cli.DialTCP(cfg.Proxy); err != nil {
		return err
	}
	if cfg.Proxy != "" {
		q.Conn = nil
	}
	answer, err := mesh.Enroll(ctx, q)
	if errors.Is(err, identity.ErrPin) {
		return &RefusedError{fmt.Errorf("cannot verify the node at %s: %w", o.join, identity.ErrPin)}
	}
	if err != nil {
		return fmt.Errorf("no cluster node responded at %s: check that the node is running and reachable over UDP or TCP (%w)", o.join, err)
	}
	var e starling.Enrolled
	if err := json.Unmarshal(answer, &e); err != nil {
		return &RefusedError{fmt.Errorf("invalid response, possibly from an incompatible release: %w", err)}
	}
	if e.Code != "" {
		return &RefusedError{wire.Errorf(e.Code, "%s", e.Message)}
	}
	return o.saveEnrollment(dir, cfg, e)
}

// checkReachable returns an error if other machines could not dial the new node, as with the
// default --listen. Outbound-only nodes are exempt.
func (o *joinOptions) checkReachable(cfg starling.Config) error {
	addr := cmp.Or(o.advertise, cfg.Listen)
	host, _, _ := net.SplitHostPort(o.join)
	there := net.ParseIP(host)
	host, _, _ = net.SplitHostPort(addr)
	if here := net.ParseIP(host); there == nil || there.IsLoopback() || here == nil || !here.IsLoopback() || cfg.Reachability == starling.ReachOutbound {
		return nil
	}
	return cli.Usagef("other machines cannot reach this node at %s: set --listen to an external address, or --advertise to an address that forwards to this node", addr)
}

// checkPortFree returns an error if a node could not listen at addr.
func checkPortFree(addr string) error {
	s, err := Listen(addr)
	if err == nil {
		s.Close()
	}
	return err
}

// newNode returns the locally chosen part of a joining node's configuration.
func newNode(dir, cluster, node, region string, cfg starling.Config) starling.Config {
	is := nodeConfig(dir, cluster, node, region, cfg.Listen)
	is.Zone, is.Reachability, is.Proxy = persistentZone(cfg), cfg.Reachability, cfg.Proxy
	is.Limits, is.LogLevel, is.WAN = cfg.Limits, cfg.LogLevel, cfg.WAN
	is.PublicAddress = persistentPublicAddress(cfg)
	return is
}

// persistentZone returns the zone to write to a new node's file. It omits a zone from the
// environment: a pod gets it at each start, and may roll back to 0.1.0, which rejects the key.
func persistentZone(cfg starling.Config) string {
	if cfg.Zone == os.Getenv(EnvPrefix+"ZONE") {
		return ""
	}
	return cfg.Zone
}

// saveEnrollment writes a new node's files. It writes the configuration last, because that file
// marks the folder as initialized.
func (o *joinOptions) saveEnrollment(dir string, cfg starling.Config, e starling.Enrolled) error {
	is := newNode(dir, e.Cluster, e.Node, e.Region, cfg)
	is.Peers = []starling.Peer{{ID: e.Node, Region: e.Region, Addr: e.Addr, Signer: e.AuthorityKey != ""}}
	is.Regions, is.Seeds, is.Directory, is.Survive = e.Regions, e.Seeds, e.Directory, e.Survive
	is.ReplaceAfter, is.CertLife = e.ReplaceAfter, e.CertLife
	if e.AutoGroups {
		is.GroupsPerRegion = 0
	}
	if o.customize != nil {
		if err := o.customize(&is, e); err != nil {
			return err
		}
	}
	if err := is.Check(); err != nil {
		return err
	}
	if e.AuthorityKey != "" {
		authority, err := identity.Load([]byte(e.AuthorityChain), []byte(e.AuthorityKey))
		if err != nil {
			return err
		}
		if err := SaveAuthority(filepath.Join(dir, starling.SignerFolder), authority.Region(), authority); err != nil {
			return err
		}
	}
	if cfg.Reachability == starling.ReachOutbound { // its address says nothing about its machine
		e.Predecessors = nil
	}
	err := errors.Join(
		catchup.SavePredecessors(dir, e.Predecessors),
		home.WriteFile(is.TLS.CA, []byte(e.Root)),
		home.WriteFile(is.TLS.Cert, []byte(e.Chain)),
		home.WriteFile(is.GossipKey, EncodeSecret(e.Secret)),
		keyring.Install(dir, e.Keyring),
		home.WriteFile(filepath.Join(dir, starling.DirectoryFile), e.Copy),
	)
	if err != nil {
		return err
	}
	return WriteNodeFile(is)
}

// configFileIn returns the configuration file in a data folder, or "" if there is none.
func configFileIn(dir string) string {
	path := filepath.Join(dir, NodeFile)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return path
}

// canonicalAddr removes the brackets around a host that is not an IPv6 address, because URLs do not allow
// them. The Helm chart always writes brackets: it cannot know the family of the host's address.
func canonicalAddr(addr string) string {
	if host, port, err := net.SplitHostPort(addr); err == nil {
		return net.JoinHostPort(host, port)
	}
	return addr
}
