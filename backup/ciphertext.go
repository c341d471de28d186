package backup

import (
	"bytes"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lacksPlaintext is the entry of Manifest.Lacks for events that are readable only with the cluster's
// content keys. Increments inherit it by comparing the text, so that must not change.
const lacksPlaintext = "the text of messages that a node could not decrypt (give every node all content keys, then create a full backup)"

// hasCiphertext reports whether the exporting node has left a text of an event encrypted.
func hasCiphertext(encoded []byte) (found bool) {
	if bytes.IndexByte(encoded, room.SealedMark) < 0 {
		return false
	}
	if e, err := wire.DecodeEvent(encoded); err == nil {
		event := e.Room()
		event.Reword(func(text string) string {
			found = found || room.Sealed(text)
			return text
		})
	}
	return found
}

// needsContentKeys reports whether the backup has copied or inherited ciphertext. Deleted apps do
// not count, because their keys may be gone. previous may be nil.
func (c *creation) needsContentKeys(previous *Manifest) bool {
	for name, app := range c.apps {
		if c.ciphertext[name] && !app.Deleted {
			return true
		}
	}
	return !c.Full && previous != nil && slices.Contains(previous.Lacks, lacksPlaintext)
}
