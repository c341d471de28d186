package streams

import (
	"testing"

	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

type acceptingReader struct{ relay.StreamReader }

func (acceptingReader) Offer(*wire.Delta) bool { return true }

func TestOnlyNewTextOfUsersIsAttributed(t *testing.T) {
	for subject, want := range map[string]int{"": 1, "asker": 0} {
		var f feed
		f.setAuthor("ann", subject)
		f.add(0, "old text", "")
		counted := 0
		f.attachCounted(new(wire.ReadStream), acceptingReader{}, func(string, int) { counted++ })
		f.add(0, "new text", "")
		if counted != want {
			t.Errorf("with the subject %q, %d deltas are attributed, want %d", subject, counted, want)
		}
	}
}
