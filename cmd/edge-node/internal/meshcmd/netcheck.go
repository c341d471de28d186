package meshcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/mesh"
)

// netcheckMax limits the nodes that are probed.
const netcheckMax = 64

// maxClockOffset is the clock offset above which netcheck warns. Message timestamps and token
// expiry depend on clocks.
const maxClockOffset = time.Second

// pathCheck is the result of probing a node over one protocol.
type pathCheck struct {
	Works bool    `json:"works"`
	Error string  `json:"error,omitempty"`
	Seen  string  `json:"seen,omitempty"` // the address that the node sees
	RTT   float64 `json:"rtt_ms,omitempty"`
	Clock float64 `json:"clock_ms"` // how far the node's clock is ahead
}

// nodeCheck holds the results for one node.
type nodeCheck struct {
	Addr   string    `json:"addr"`
	Node   string    `json:"node,omitempty"`
	Region string    `json:"region,omitempty"`
	UDP    pathCheck `json:"udp"`
	TCP    pathCheck `json:"tcp"`
}

// NetCheck is the result of netcheck.
type NetCheck struct {
	Nodes []nodeCheck `json:"nodes"`
	// Regions holds the shortest round-trip time to each region, in ms.
	Regions map[string]float64 `json:"regions_ms"`
	Advice  []string           `json:"advice"`
}

func (a *app) netcheckCommand() *cobra.Command {
	proxy := ""
	cmd := &cobra.Command{
		Use: "netcheck [ADDR...]", Short: "Test network connectivity to nodes", GroupID: cli.GroupMesh,
		Long: `Test the connectivity from this machine to nodes over UDP (QUIC) and TCP (TLS). The
output shows the round-trip times, this machine's address as each node sees it, and the
clock offsets.

ADDR is the host:port of a node in any cluster. Without ADDR, the command tests all
nodes of the current cluster. It exits with status 1 if no node is reachable.

Nodes prefer UDP and fall back to TCP automatically. Set --reachability outbound on a
node that cannot accept connections, and --proxy on a node behind a proxy.`,
		Example: "  edge-node netcheck\n  edge-node netcheck 10.0.0.1:7400 --json\n  edge-node netcheck chat.example.org:443 --proxy http://10.0.0.9:3128",
		RunE: func(cmd *cobra.Command, addrs []string) error {
			if len(addrs) == 0 {
				mesh, err := a.LoadContext()
				if err != nil {
					return err
				}
				addrs = cli.AddrsOf(mesh)
			}
			for _, addr := range addrs {
				if !cli.IsAddr(addr) {
					return cli.Usagef("invalid address %q: must be host:port", addr)
				}
			}
			if len(addrs) > netcheckMax {
				fmt.Fprintf(cmd.ErrOrStderr(), "testing only the first %d of %d addresses\n", netcheckMax, len(addrs))
			}
			check, err := netcheck(cmd.Context(), addrs[:min(len(addrs), netcheckMax)], proxy)
			if err != nil {
				return err
			}
			if err := a.showNetCheck(check); err != nil {
				return err
			}
			if len(check.Regions) == 0 {
				return errors.New("no node responded: check that a node is running and that firewalls allow UDP or TCP to its port")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&proxy, "proxy", "", "HTTP proxy for TCP connections, as http://host:port")
	return cmd
}

// netcheck probes the nodes concurrently.
func netcheck(ctx context.Context, addrs []string, proxy string) (*NetCheck, error) {
	dial, err := cli.DialTCP(proxy)
	if err != nil {
		return nil, err
	}
	check := &NetCheck{Nodes: make([]nodeCheck, len(addrs)), Regions: make(map[string]float64), Advice: []string{}}
	var all sync.WaitGroup
	for i, addr := range addrs {
		n := &check.Nodes[i]
		n.Addr = addr
		var udp, tcp mesh.Probed
		var both sync.WaitGroup
		both.Go(func() { udp, n.UDP = checked(probeUDP(ctx, addr)) })
		both.Go(func() { tcp, n.TCP = checked(mesh.ProbeTCP(ctx, dial, addr)) })
		all.Go(func() {
			both.Wait()
			n.Node, n.Region = cmp.Or(udp.Node, tcp.Node), cmp.Or(udp.Region, tcp.Region)
		})
	}
	all.Wait()
	slices.SortStableFunc(check.Nodes, func(a, b nodeCheck) int { return cmp.Or(cmp.Compare(a.Region, b.Region), cmp.Compare(a.Node, b.Node)) })
	for _, n := range check.Nodes {
		if best, known := check.Regions[n.Region]; n.Region != "" && (!known || n.best().RTT < best) {
			check.Regions[n.Region] = n.best().RTT
		}
	}
	check.Advice = append(check.Advice, check.advise(ownIPs())...)
	return check, nil
}

// ownIPs are the addresses of this machine.
func ownIPs() (own []string) {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil // skip the NAT check
	}
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok {
			own = append(own, n.IP.String())
		}
	}
	return own
}

func probeUDP(ctx context.Context, addr string) (mesh.Probed, error) {
	conn, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return mesh.Probed{}, err
	}
	defer conn.Close()
	return mesh.ProbeUDP(ctx, conn, addr)
}

func checked(p mesh.Probed, err error) (mesh.Probed, pathCheck) {
	if errors.Is(err, context.DeadlineExceeded) {
		err = errors.New("timed out")
	}
	if err != nil {
		return mesh.Probed{}, pathCheck{Error: err.Error()}
	}
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	return p, pathCheck{Works: true, Seen: p.Seen, RTT: ms(p.RTT), Clock: ms(p.Clock)}
}

// best returns the working path, and prefers UDP.
func (n nodeCheck) best() pathCheck {
	if n.UDP.Works {
		return n.UDP
	}
	return n.TCP
}

// advise returns advice for a machine with the addresses own.
func (c *NetCheck) advise(own []string) (advice []string) {
	answered, udp, tcp, off, outside := 0, 0, 0, 0.0, ""
	for _, n := range c.Nodes {
		best := n.best()
		if !best.Works {
			continue
		}
		answered++
		if n.UDP.Works {
			udp++
		}
		if n.TCP.Works {
			tcp++
		}
		if answered == 1 || math.Abs(best.Clock) < math.Abs(off) {
			off = best.Clock // use the closest clock, because one node's clock may be wrong
		}
		if host, _, err := net.SplitHostPort(best.Seen); err == nil && len(own) > 0 && !slices.Contains(own, host) {
			outside = host
		}
	}
	switch {
	case answered == 0:
		return nil
	case udp == 0:
		advice = append(advice, "UDP is blocked: nodes and clients must use TLS over TCP. If you control the firewall, allow UDP to the nodes' port.")
	case udp < answered:
		advice = append(advice, fmt.Sprintf("UDP reaches %d of %d nodes. Links to the other nodes use TLS over TCP.", udp, answered))
	}
	if tcp < answered {
		advice = append(advice, fmt.Sprintf("TCP reaches %d of %d nodes. Links to the other nodes have no fallback if UDP fails.", tcp, answered))
	}
	if outside != "" {
		advice = append(advice, fmt.Sprintf("This machine is behind a NAT or proxy: nodes see it as %s. A node on this machine needs --reachability outbound, unless its port is forwarded.", outside))
	}
	if time.Duration(off*float64(time.Millisecond)).Abs() >= maxClockOffset {
		advice = append(advice, fmt.Sprintf("This machine's clock is off by %.1f s. Correct the clock, because certificate and token checks depend on it.", -off/1000))
	}
	return advice
}

func (a *app) showNetCheck(c *NetCheck) error {
	if a.JSON {
		return a.PrintJSON(c)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "NODE\tREGION\tADDR\tUDP\tTCP\tSEEN AS\tCLOCK")
	for _, n := range c.Nodes {
		clock := "-"
		if n.best().Works {
			clock = fmt.Sprintf("%+.1f ms", n.best().Clock)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", cmp.Or(n.Node, "-"), cmp.Or(n.Region, "-"), n.Addr, n.UDP, n.TCP, cmp.Or(n.best().Seen, "-"), clock)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprint(a.Stdout, c.explanation())
	return err
}

// explanation returns the reasons for failed probes, and the advice.
func (c *NetCheck) explanation() string {
	var b strings.Builder
	for _, n := range c.Nodes {
		for _, p := range []struct {
			name string
			pathCheck
		}{{"UDP", n.UDP}, {"TCP", n.TCP}} {
			if !p.Works {
				fmt.Fprintf(&b, "\n%s to %s: %s", p.name, n.Addr, p.Error)
			}
		}
	}
	for _, text := range c.Advice {
		fmt.Fprintf(&b, "\n%s", text)
	}
	if b.Len() > 0 {
		b.WriteString("\n")
	}
	return b.String()
}

func (p pathCheck) String() string {
	if !p.Works {
		return "no"
	}
	return fmt.Sprintf("%.1f ms", p.RTT)
}
