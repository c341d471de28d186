package peer

import (
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// A siteProbe is an unanswered ping to a site's node. It reveals a cut long before the link times out.
type siteProbe struct {
	mu      sync.Mutex
	packets uint64    // received from the node
	since   time.Time // when packets last changed
}

// ProbeSite pings a site's node, unless a ping is under way. Call it while a response is overdue.
func (p *Peers) ProbeSite(node string) {
	link := p.Link(node)
	if link == nil {
		return
	}
	if _, waiting := p.siteProbes.LoadOrStore(node, &siteProbe{packets: p.mesh.PacketsFrom(node), since: time.Now()}); !waiting {
		link.Call(&wire.Frame{Body: &wire.Frame_Ping{Ping: &wire.Ping{}}}, func(*wire.Frame, error) { p.siteProbes.Delete(node) })
	}
}

// SiteSilent reports whether a ping of ProbeSite is overdue, and nothing else arrives from the node.
func (p *Peers) SiteSilent(node string) bool {
	found, ok := p.siteProbes.Load(node)
	if !ok {
		return false
	}
	probe := found.(*siteProbe)
	probe.mu.Lock()
	defer probe.mu.Unlock()
	if stalled, ok := p.mesh.StalledAtHub(node); ok { // only the hub can tell a busy uplink from a cut one
		if !stalled {
			return false
		}
	} else if n := p.mesh.PacketsFrom(node); n != probe.packets {
		probe.packets, probe.since = n, time.Now()
	}
	m, _ := p.mesh.View().Member(node)
	return time.Since(probe.since) >= silenceTimeout+3*m.RTT
}
