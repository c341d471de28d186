package router

import "github.com/starling-im/starling/relay"

// Forwarder replaces the Caller of a forward once its content has been copied, for the pre-send steps
// that follow. The command itself does not name a private source.
type Forwarder struct {
	Peer   *relay.Peer // the session's identity
	Source string      // the room that the content was read from, with the sender's rights
	ActsAs bool        // see origin.Caller
}
