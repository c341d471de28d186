package nodecmd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/textfile"
)

// CheckNode checks that a node could start with a configuration. It reads the referenced files,
// but starts and writes nothing.
func CheckNode(cfg starling.Config) error {
	if err := cfg.Check(); err != nil {
		return err
	}
	if err := checkIdentity(cfg.TLS); err != nil {
		return &starling.ConfigError{Field: "tls", Problem: err.Error()}
	}
	if _, err := net.ResolveUDPAddr("udp", cfg.Listen); err != nil {
		return &starling.ConfigError{Field: "listen", Problem: "is " + cfg.Listen + ": " + err.Error()}
	}
	if err := checkFolder(cfg.Data); err != nil {
		return &starling.ConfigError{Field: "data", Problem: err.Error()}
	}
	// Building a node without running it validates the rest.
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = starling.New(cfg, starling.Env{Conn: conn, Log: slog.New(slog.DiscardHandler), Version: cli.BuildInfo().Version})
	return err
}

// checkIdentity checks that other nodes will accept the certificate.
func checkIdentity(t starling.TLS) error {
	var pems [3][]byte
	for i, name := range []string{t.CA, t.Cert, t.Key} {
		b, err := textfile.ReadPEM(name)
		if err != nil {
			return err
		}
		pems[i] = b
	}
	id, err := identity.NewCredentials(pems[0], pems[1], pems[2])
	if err != nil {
		return err
	}
	chain, err := identity.ParseChain(pems[1])
	if err != nil {
		return err
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err = chain[0].Verify(x509.VerifyOptions{Roots: id.Roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if err != nil {
		return fmt.Errorf("cannot verify certificate %s with CA %s: %w", t.Cert, t.CA, err)
	}
	return nil
}

// checkFolder checks that the folder exists or can be created.
func checkFolder(dir string) error {
	for path := filepath.Clean(dir); ; path = filepath.Dir(path) {
		info, err := os.Stat(path)
		switch {
		case err == nil && info.IsDir():
			return nil
		case err == nil:
			return fmt.Errorf("is %s, but %s is not a folder", dir, path)
		case !errors.Is(err, fs.ErrNotExist) || path == filepath.Dir(path):
			return fmt.Errorf("is %s: %w", dir, err)
		}
	}
}

// configWarnings returns warnings about a valid but suspicious configuration.
func configWarnings(cfg starling.Config) (all []string) {
	var unknown []string
	peerAt := map[string]string{}
	for _, p := range cfg.Peers {
		if other := peerAt[p.Addr]; other != "" {
			all = append(all, fmt.Sprintf("the peers %s and %s have the same address, %s", other, p.ID, p.Addr))
		}
		peerAt[p.Addr] = p.ID
		if _, ok := geo.Pops().Place(p.Region); !ok && !slices.Contains(unknown, p.Region) {
			unknown = append(unknown, p.Region)
		}
	}
	if cfg.WAN && len(unknown) > 0 {
		all = append(all, fmt.Sprintf("wan adds no delay for %s: no latency data; regions with data: %s",
			strings.Join(unknown, ", "), strings.Join(geo.Pops().Regions(), ", ")))
	}
	if weak := FaultToleranceWarning(cfg); weak != "" {
		all = append(all, weak)
	}
	return all
}

// voters is the number of replicas that a room needs to tolerate a failure.
const voters = 3

// FaultToleranceWarning returns a warning if there are too few peers for the survive setting,
// otherwise "". It ignores a configuration that lists regions, because its nodes join later.
func FaultToleranceWarning(cfg starling.Config) string {
	if len(cfg.Regions) > 0 {
		return ""
	}
	nodes := make(map[string]int)
	for _, p := range cfg.Peers {
		nodes[p.Region]++
	}
	switch geo.Survive(cfg.Survive) {
	case geo.SurviveRegion:
		if len(nodes) < voters {
			return fmt.Sprintf("rooms have no fault tolerance: survive=region requires %d regions, but the peers are in %d", voters, len(nodes))
		}
	case geo.SurviveNode:
		var few []string
		for _, region := range slices.Sorted(maps.Keys(nodes)) {
			if nodes[region] < voters {
				few = append(few, fmt.Sprintf("%s has %d", region, nodes[region]))
			}
		}
		if len(few) > 0 {
			return fmt.Sprintf("rooms have no fault tolerance: survive=node requires %d nodes in a room's region, but %s", voters, strings.Join(few, ", "))
		}
	}
	return ""
}

// listenWarning returns a warning if a node does not listen at the address that other nodes
// dial, otherwise "". It accepts any listen address if the advertised one belongs to another
// machine.
func listenWarning(path string, cfg starling.Config) string {
	own := configFileIn(cfg.Data)
	if path != "" || own == "" {
		return ""
	}
	l, err := loadConfig(own, nil, new(pflag.FlagSet))
	if err != nil || l.Config.Listen == cfg.Listen {
		return ""
	}
	i := slices.IndexFunc(cfg.Peers, func(p starling.Peer) bool { return p.ID == cfg.Node })
	if i < 0 || cfg.Peers[i].Addr != l.Config.Listen || covers(cfg.Listen, l.Config.Listen) {
		return ""
	}
	return fmt.Sprintf("other nodes connect to %s at %s, but the node does not listen there; to change the address, update both listen and the node's addr under peers in %s", cfg.Node, l.Config.Listen, own)
}

// covers reports whether a socket bound to listen receives the packets sent to addr.
func covers(listen, addr string) bool {
	host, port, _ := net.SplitHostPort(listen)
	_, to, _ := net.SplitHostPort(addr)
	ip := net.ParseIP(host)
	return port == to && (host == "" || ip != nil && ip.IsUnspecified())
}
