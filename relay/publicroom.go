package relay

import "github.com/starling-im/starling/wire"

// publicRoom tracks whether every user of the app may read a topic's room. While no replica is
// reachable, such a room is served without an access check. The topic's lock guards it.
type publicRoom struct {
	known     bool
	ifNew     bool   // the room was absent, and is public if a message creates it
	changedAt uint64 // the seq of the last event that may have restricted it
}

// noteHead takes a replica's answer. A replica that lags may lack the room, or its last change.
func (p *publicRoom) noteHead(h Head) {
	if h.Seq == 0 {
		p.ifNew = !h.Guarded
	} else if h.Seq >= p.changedAt {
		p.known = !h.Guarded
	}
}

func (p *publicRoom) noteEvent(seq uint64, kind wire.Kind, event []byte) {
	switch kind {
	case wire.Kind_KIND_SET, wire.Kind_KIND_BAN:
		if _, everyone := wire.EventRights(event); everyone || kind == wire.Kind_KIND_BAN {
			p.known, p.changedAt = false, seq
		}
	case wire.Kind_KIND_CREATE: // only a replica knows its access
	default:
		p.known = p.known || seq == 1 && p.ifNew
	}
}
