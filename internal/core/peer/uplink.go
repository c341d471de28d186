package peer

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/wire"
)

const (
	// probeInterval is how often a silent uplink is pinged while a request waits for it.
	probeInterval = 200 * time.Millisecond
	// An uplink is cut after minProbes pings and silenceTimeout, or two round trips if that is
	// longer, without any packet. A link itself takes ten seconds to time out.
	minProbes      = 3
	silenceTimeout = 1300 * time.Millisecond
	// queueFactor times the queuing delay is added, because a lost packet takes that long to replace.
	queueFactor = 4
	// dialGrace is how long a starting node may take to get its first link.
	dialGrace = 2 * time.Second
)

// uplink tracks whether an on-premises node hears from the cloud. It sends nothing while no request waits.
type uplink struct {
	mu         sync.Mutex
	started    time.Time
	packets    map[string]uint64 // received, by node
	active     time.Time         // when a packet was last noticed, or a ping sent
	probes     int               // pings since the last packet
	firstProbe time.Time
}

// OnPremises reports whether this node belongs to a site, or accepts no connections as if it did.
func (p *Peers) OnPremises() bool { return p.cfg.Outbound || p.cfg.Cluster.AtSite() }

// Offline reports whether this node is on premises, and cut off from all ordinary regions but its own.
func (p *Peers) Offline() bool { return p.OnPremises() && p.observeUplink(false) }

func (p *Peers) observeUplink(waiting bool) (offline bool) {
	u, now := &p.uplink, time.Now()
	var links []*Link
	hasCloud, timeout, interval := false, silenceTimeout, probeInterval
	hub, _ := p.mesh.Uplink()
	state := p.cfg.Cluster.State()
	u.mu.Lock()
	for _, m := range p.mesh.View().Members {
		if m.Region == p.cfg.Cluster.Region || m.Outbound || state.IsSite(m.Region) {
			continue
		}
		hasCloud = true
		if link, n := p.Link(m.ID), p.mesh.PacketsFrom(m.ID); link != nil && n > 0 {
			if m.ID != hub && p.Connected(hub) { // it shares the hub's connection
				continue
			}
			timeout, interval = max(timeout, 2*m.MinRTT+queueFactor*(m.RTT-m.MinRTT)), max(interval, m.RTT/3)
			if links = append(links, link); n != u.packets[m.ID] {
				u.packets[m.ID], u.active, u.probes = n, now, 0
			}
		}
	}
	offline = u.probes >= minProbes && now.Sub(u.firstProbe) >= timeout
	if len(links) == 0 {
		offline = hasCloud && (len(u.packets) > 0 || !u.started.IsZero() && now.Sub(u.started) >= dialGrace)
	}
	ping := (waiting || offline) && now.Sub(u.active) >= interval
	if ping {
		if u.active, u.probes = now, u.probes+1; u.probes == 1 {
			u.firstProbe = now
		}
	}
	u.mu.Unlock()
	for i := 0; ping && i < len(links); i++ {
		links[i].Call(&wire.Frame{Body: &wire.Frame_Ping{Ping: &wire.Ping{}}}, func(*wire.Frame, error) {})
	}
	return offline
}

// overUplink reports whether requests to a node leave the premises. Those to an unknown node do.
func (p *Peers) overUplink(node string) bool {
	if !p.OnPremises() {
		return false
	}
	m, _ := p.mesh.View().Member(node)
	return m.Region != p.cfg.Cluster.Region
}

func (p *Peers) offlineText() string { return fmt.Sprintf("site %q is offline", p.cfg.Cluster.Region) }

// OfflineError returns a retryable error with OfflineSite set.
func (p *Peers) OfflineError(code string) *wire.Error {
	e := wire.Errorf(code, "%s, and this request needs the cloud: retry when the uplink is back", p.offlineText()).After(cluster.RetryDelay)
	e.OfflineSite = p.cfg.Cluster.Region
	return e
}

// IsOffline reports whether err is an [Peers.OfflineError], or a temporary error that quotes one.
func (p *Peers) IsOffline(err error) bool {
	if err == nil {
		return false
	}
	e := wire.AsError(err)
	return e.OfflineSite != "" || e.Retryable && strings.Contains(e.Message, p.offlineText())
}

// CheckUplink returns an [Peers.OfflineError] if a node is behind this node's cut uplink.
func (p *Peers) CheckUplink(node string) error {
	if p.overUplink(node) && p.observeUplink(false) {
		return p.OfflineError(wire.CodeUnavailable)
	}
	return nil
}

// ProbeUplink makes a cut show soon. Call it repeatedly while a response from a node is due.
func (p *Peers) ProbeUplink(node string) (offline bool) {
	return p.overUplink(node) && p.observeUplink(true)
}

type askFunc func(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error)

// unlessOffline makes a request that fails once the uplink is found cut. It probes only for reads
// and for clients, because a background query may be a long poll.
func (p *Peers) unlessOffline(ctx context.Context, node string, f *wire.Frame, send askFunc) (*wire.Frame, error) {
	if err := p.CheckUplink(node); err != nil {
		return nil, err
	}
	if !p.overUplink(node) || f.GetHistory() == nil && !retry.IsForClient(ctx) {
		return send(ctx, node, f)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var prober sync.WaitGroup
	defer prober.Wait()
	defer cancel(nil)
	prober.Go(func() {
		for tick := time.Tick(probeInterval / 2); !p.ProbeUplink(node); {
			select {
			case <-tick:
			case <-ctx.Done():
				return
			}
		}
		cancel(p.OfflineError(wire.CodeUnavailable))
	})
	answer, err := send(ctx, node, f)
	if cause := context.Cause(ctx); err != nil && p.IsOffline(cause) {
		err = cause
	}
	return answer, err
}
