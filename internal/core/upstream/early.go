package upstream

import (
	"sync/atomic"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// wantsEarly reports whether to ask an upstream node for a room's early copies. If later is closed, the
// answer has changed. Only a node of this region is asked, so copies never leave their leader's region.
func (u *Upstream) wantsEarly(id room.ID, way geo.Way) (wanted bool, later <-chan struct{}) {
	if way.To.Node == "" || way.To.Region != u.cfg.Cluster.Region {
		return false, nil
	}
	return u.cfg.Hub.EarlyAsked(id)
}

// earlyRelay passes the early copies of one upstream subscription to the hub.
type earlyRelay struct {
	hub *relay.Hub
	id  room.ID
	// after is the seq that the subscription has reached. It is 0 until that is known.
	after atomic.Uint64
}

// begin takes the position at which the subscription has started, unless events have come already.
func (r *earlyRelay) begin(request *wire.Follow, answer *wire.Followed) {
	if request.FromHead {
		r.after.CompareAndSwap(0, answer.HeadSeq)
	} else if answer.Recovered {
		r.after.CompareAndSwap(0, request.AfterSeq)
	}
}

func (r *earlyRelay) pass(p *wire.Pending) {
	if after := r.after.Load(); after > 0 {
		r.hub.RelayEarly(r.id, after, p)
	}
}
