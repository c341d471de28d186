package relay

import "github.com/starling-im/starling/wire"

// SignalsConfig connects Signals to other nodes, to content filters and to users' presence
// settings.
type SignalsConfig struct {
	// Self is this node's name.
	Self string
	// Parent returns this node's parent in the subject's signal tree, or "" if this node is the
	// root. It must not block.
	Parent func(Subject) string
	// Place and ParentAt are the two steps of Parent for a user, and may both be nil. Place returns 0
	// if it does not know the place yet. It is called once for an offline user, and ParentAt regularly.
	// If the place is not current, the node asks Parent and Seen again.
	Place    func(Subject) uint64
	ParentAt func(about Subject, place uint64) (parent string, current bool)
	// BatchRenewals reports whether all nodes understand wire.Aggregate.Watched. Nil means no.
	BatchRenewals func() bool
	// Send sends a frame to a node unless more than maxBacklog bytes are queued for it, and reports
	// whether it did.
	Send func(node string, f *wire.Frame, maxBacklog int) bool
	// Clean applies an app's filters to an ephemeral message. It returns the text to deliver, or an
	// error to reject the message. If Clean is nil, messages are not filtered.
	Clean func(app, line string) (string, error)
	// Seen returns a user's presence record (visibility and last-seen time) from their inbox. If at
	// is not 0, it first saves at, in Unix milliseconds, as the last-seen time; online tells
	// whether the user is still connected. Seen may block. If it is nil, all presence is visible
	// and nothing is saved.
	Seen func(about Subject, online bool, at int64) (*wire.Seen, error)
	// MaySee reports, for each watcher, whether that user may see the subject's presence. It is
	// called if seen has RoomsOnly or a BlocksVersion. It may block, and must not modify seen. It
	// omits the watchers that it cannot check now: they see nothing, and are checked again. If it
	// is nil, only backends and the subject itself see such a user's presence.
	MaySee func(about Subject, seen *wire.Seen, watchers []string) map[string]bool
	// Sent, if not nil, is called for each signal update (wire.Aggregate) sent to another node.
	Sent func(node string, about Subject)
}
