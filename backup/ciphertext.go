package backup

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lacksPlaintext is the entry of Manifest.Lacks for an app's events that are readable only with its
// content keys. Increments inherit it by comparing the text, so that must not change.
const lacksPlaintext = "the text of messages of app %q that a node could not decrypt (give every node all content keys and create a full backup, or pass --allow-ciphertext)"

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

// ciphertextOmissions lists the apps whose ciphertext the backup has copied or inherited. Deleted apps
// do not count, because their keys may be gone. live names the cluster's apps; previous may be nil.
func (c *creation) ciphertextOmissions(previous *Manifest, live []string) (lacks []string) {
	if c.AllowCiphertext {
		return nil
	}
	for _, app := range sortedApps(c.apps) {
		entry := fmt.Sprintf(lacksPlaintext, app.Name)
		inherits := !c.Full && previous != nil && slices.Contains(live, app.Name) && !slices.Contains(c.replaced, app.Name)
		if c.ciphertext[app.Name] && !app.Deleted || inherits && slices.Contains(previous.Lacks, entry) {
			lacks = append(lacks, entry)
		}
	}
	return lacks
}
