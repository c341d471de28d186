package mesh

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// alpnProbe is the protocol for connectivity checks, over QUIC or TLS on TCP. The node answers each
// byte with a line of JSON. It requires no client certificate, and reveals only names that are
// already in the node's certificate.
const alpnProbe = "probe/1"

const (
	// probes is the number of sequential exchanges in one probe.
	probes = 5
	// probeTimeout limits a whole probe.
	probeTimeout = 3 * time.Second
	// probeLine bounds an answer, in bytes.
	probeLine = 1 << 10
)

// Probed is the result of a connectivity probe. The identity that the node reports in it is not
// authenticated.
type Probed struct {
	Cluster string `json:"cluster"`
	Node    string `json:"node"`
	Region  string `json:"region"`
	Seen    string `json:"seen"` // the prober's address, as seen by the node
	Time    int64  `json:"time"` // the node's clock, in Unix nanoseconds
	// Doubt is set if the node distrusts that clock.
	Doubt string `json:"doubt,omitempty"`
	// RTT is the round-trip time of the fastest exchange. Clock is how far the node's clock is
	// ahead of the local one, estimated from that exchange (RFC 5905, section 8).
	RTT   time.Duration `json:"-"`
	Clock time.Duration `json:"-"`
}

// ProbeUDP checks that the node at addr is reachable over QUIC, and measures its round-trip time
// and clock offset. It does not authenticate the node.
func ProbeUDP(ctx context.Context, conn net.PacketConn, addr string) (Probed, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	to, err := new(resolver).resolve(ctx, addr)
	if err != nil {
		return Probed{}, err
	}
	transport := &quic.Transport{Conn: conn}
	defer transport.Close()
	c, err := transport.Dial(ctx, to, probeTLS(), dialConfig())
	if err != nil {
		return Probed{}, fmt.Errorf("mesh: %s: %w", addr, err)
	}
	defer c.CloseWithError(wire.CloseNormal, "")
	s, err := c.OpenStreamSync(ctx)
	if err != nil {
		return Probed{}, fmt.Errorf("mesh: %s: %w", addr, err)
	}
	deadline, _ := ctx.Deadline()
	_ = s.SetDeadline(deadline)
	return runProbe(s)
}

// ProbeTCP is like [ProbeUDP], but uses TLS over TCP.
func ProbeTCP(ctx context.Context, dial func(ctx context.Context, addr string) (net.Conn, error), addr string) (Probed, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	raw, err := dial(ctx, addr)
	if err != nil {
		return Probed{}, err
	}
	defer raw.Close()
	deadline, _ := ctx.Deadline()
	_ = raw.SetDeadline(deadline)
	c := tls.Client(raw, probeTLS())
	if err := c.HandshakeContext(ctx); err != nil {
		return Probed{}, fmt.Errorf("mesh: %s: %w", addr, err)
	}
	return runProbe(c)
}

func probeTLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{alpnProbe}, InsecureSkipVerify: true} // the response is only diagnostic
}

// runProbe performs the exchanges and returns the result of the fastest.
func runProbe(s io.ReadWriter) (best Probed, err error) {
	r := bufio.NewReaderSize(s, probeLine)
	for i := range probes {
		began := time.Now()
		if _, err := s.Write([]byte{'?'}); err != nil {
			return best, err
		}
		line, err := r.ReadSlice('\n')
		if err != nil {
			return best, err
		}
		took := time.Since(began)
		var p Probed
		if err := json.Unmarshal(line, &p); err != nil {
			return best, fmt.Errorf("mesh: no response to a probe: %w", err)
		}
		if err := p.check(); err != nil { // untrusted input that is shown to operators
			return best, fmt.Errorf("mesh: no response to a probe: %w", err)
		}
		p.RTT, p.Clock = took, time.Unix(0, p.Time).Sub(began.Add(took/2))
		if i == 0 || p.RTT < best.RTT {
			best = p
		}
	}
	return best, nil
}

func (p Probed) check() error {
	_, err := netip.ParseAddrPort(p.Seen)
	return errors.Join(err, identity.CheckName("cluster", p.Cluster), identity.CheckName("node", p.Node), identity.CheckName("region", p.Region))
}

// answerProbe answers the exchanges of a prober whose address is seen.
func (m *Mesh) answerProbe(s io.ReadWriter, seen net.Addr) {
	var question [1]byte
	for range probes {
		if _, err := io.ReadFull(s, question[:]); err != nil {
			return
		}
		now, doubt := time.Now(), ""
		if m.cfg.Clock != nil {
			now, doubt = m.cfg.Clock()
		}
		line, err := json.Marshal(Probed{Cluster: m.cfg.Cluster, Node: m.cfg.Node, Region: m.cfg.Region, Seen: seen.String(), Time: now.UnixNano(), Doubt: doubt})
		if err != nil {
			return
		}
		if _, err := s.Write(append(line, '\n')); err != nil {
			return
		}
	}
}

// serveProbe serves a probe over QUIC until the prober closes the connection.
func (m *Mesh) serveProbe(ctx context.Context, conn *quic.Conn) {
	defer conn.CloseWithError(wire.CloseNormal, "")
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	s, err := conn.AcceptStream(ctx)
	if err != nil {
		return
	}
	deadline, _ := ctx.Deadline()
	_ = s.SetDeadline(deadline)
	m.answerProbe(s, conn.RemoteAddr())
	_ = s.Close()
	select {
	case <-conn.Context().Done():
	case <-ctx.Done():
	}
}

func (m *Mesh) serveProbeTCP(conn *tls.Conn) {
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(probeTimeout))
	m.answerProbe(conn, conn.RemoteAddr())
}
