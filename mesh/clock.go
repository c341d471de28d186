package mesh

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// AskClock returns what Config.Clock returns on another node. It needs no link, because a wrong clock
// prevents links. The node must be admitted, and its certificate must not have expired at the time
// earliest. ctx must have a deadline.
func (m *Mesh) AskClock(ctx context.Context, node string, earliest time.Time) (system time.Time, doubt string, err error) {
	to, known := m.View().Member(node)
	if !known || !m.dialable(to) {
		return system, "", ErrNoWay
	}
	if m.isLeaf() && !to.Site {
		if answer, asked, err := m.askClockOverUplink(ctx, node); asked {
			return time.Unix(0, answer.Time), answer.Doubt, err
		}
	}
	config := probeTLS()
	config.ServerName = identity.ServerName(m.cfg.Cluster)
	config.VerifyConnection = func(s tls.ConnectionState) error {
		at := earliest
		for _, c := range s.PeerCertificates {
			if c.NotBefore.After(at) {
				at = c.NotBefore
			}
		}
		return m.verifyChain(s, node, at)
	}
	var answer Probed
	if !m.cfg.TCPOnly {
		answer, err = m.askClockUDP(ctx, to.Addr, config)
	}
	if m.cfg.TCPOnly || err != nil && m.cfg.DialTCP != nil && ctx.Err() == nil {
		answer, err = m.askClockTCP(ctx, to.Addr, config)
	}
	return time.Unix(0, answer.Time), answer.Doubt, err
}

// askClockOverUplink waits for the link to a node, and asks over it. Further handshakes would fill a
// thin line, so asked is false only if that of the uplink fails, as it does with a wrong clock.
func (m *Mesh) askClockOverUplink(ctx context.Context, node string) (_ Probed, asked bool, _ error) {
	for m.table.to(node) == nil && ctx.Err() == nil {
		if m.leaf.failing.Load() || !m.isLeaf() {
			return Probed{}, false, nil
		}
		sleep(ctx, uplinkRetryMin)
	}
	s, err := m.Open(ctx, node, streamClock)
	if err != nil {
		return Probed{}, true, err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.SetReadDeadline(time.Now()) })()
	answer, err := probeOnce(s)
	return answer, true, err
}

func (m *Mesh) serveClock(_ context.Context, node string, s *Stream) {
	m.answerProbe(s, nodeAddr(node))
}

func (m *Mesh) askClockUDP(ctx context.Context, addr string, config *tls.Config) (Probed, error) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2) // leaves time for TCP
	defer cancel()
	to, err := m.resolver.resolve(ctx, addr)
	if err != nil {
		return Probed{}, err
	}
	conn, err := m.transport.Dial(ctx, to, config, dialConfig())
	if err != nil {
		return Probed{}, err
	}
	defer conn.CloseWithError(wire.CloseNormal, "")
	s, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return Probed{}, err
	}
	defer context.AfterFunc(ctx, func() { _ = s.SetDeadline(time.Now()) })()
	return probeOnce(s)
}

func (m *Mesh) askClockTCP(ctx context.Context, addr string, config *tls.Config) (Probed, error) {
	host, err := m.resolver.host(ctx, addr)
	if err != nil {
		return Probed{}, err
	}
	raw, err := m.cfg.DialTCP(ctx, host)
	if err != nil {
		return Probed{}, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	return probeOnce(tls.Client(raw, config))
}

func probeOnce(s io.ReadWriter) (answer Probed, err error) {
	if _, err := s.Write([]byte{'?'}); err != nil {
		return answer, err
	}
	line, err := bufio.NewReaderSize(s, probeLine).ReadSlice('\n')
	err = errors.Join(err, json.Unmarshal(line, &answer))
	return answer, err
}
