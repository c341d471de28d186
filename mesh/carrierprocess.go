package mesh

import (
	"context"
	"errors"
	"io"
	"time"
)

// A carrier takes over all tunneled packets to its node, so a duplicate must be refused before
// its first QUIC handshake. The two ends exchange notices for that: packets addressed to their own
// sender, which older releases drop. The dialer's notice announces its process.

// The listener's refusals, for errCopy and errContested.
const noticeDuplicate, noticeContested = "duplicate", "contested"

func (m *Mesh) notice(text string) packet {
	return packet{to: m.cfg.Node, from: m.cfg.Node, data: []byte(text)}
}

// notice returns the text of a notice, or "" for another packet.
func (p packet) notice() string {
	if p.to != p.from {
		return ""
	}
	return string(p.data)
}

// serveAdmitted applies admitProcess to an accepted carrier, and then serves it.
func (t *tunnels) serveAdmitted(ctx context.Context, c *carrier) {
	defer context.AfterFunc(ctx, func() { _ = c.conn.Close() })()
	began := time.Now().Add(-dialTimeout) // the dialer would have given up an earlier handshake
	first, err := readPacket(t.timed(c))
	if err == nil {
		err = t.m.admitProcess(ctx, c.name.Node, parseProcess(first.notice(), began), c.conn.RemoteAddr())
	}
	switch {
	case err == nil:
		p := t.add(c)
		t.receive(first, p.node)
		t.carry(ctx, p)
	case errors.Is(err, ErrSameNode):
		refusal := noticeContested
		if errors.Is(err, errCopy) {
			refusal = noticeDuplicate
		}
		_ = c.conn.SetDeadline(time.Now().Add(dialTimeout))
		_, _ = c.conn.Write(t.m.notice(refusal).append(nil))
		_, _ = io.Copy(io.Discard, c.conn) // closing with unread data could discard the notice
	}
}
