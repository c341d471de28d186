package relay

import "github.com/starling-im/starling/wire"

// SignalsConfig says where a node's signals go.
type SignalsConfig struct {
	// Self is the node.
	Self string
	// Parent returns the node to which this one tells signals, "" if others tell this
	// one. It must not block.
	Parent func(Subject) string
	// Send sends a frame to a node unless more than below bytes wait for it, and
	// reports whether it did.
	Send func(node string, f *wire.Frame, below int) bool
	// Clean returns what a client of an app says live as it may be told, or why it may not; nil = as
	// it is.
	Clean func(app, line string) (string, error)
	// Seen returns what the inbox of a user says of their presence, once it has noted that they
	// were last seen at a time, if that is not 0; they are still there or not. It may take a
	// while; nil = everyone sees everyone, and nothing is noted.
	Seen func(about Subject, there bool, at int64) (*wire.Seen, error)
	// MaySee returns for each of some users whether they may see the presence of a user whose
	// seen has RoomsOnly or a BlocksVersion. It may block, and must not modify seen. It omits
	// the watchers that it cannot check now: they see nothing, and are checked again. If it is
	// nil, only backends and the user see such a user.
	MaySee func(about Subject, seen *wire.Seen, watchers []string) map[string]bool
	// Sent is called for each aggregate that goes to a node; may be nil.
	Sent func(node string, about Subject)
}
