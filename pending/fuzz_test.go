package pending

import (
	"bytes"
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// FuzzLoad opens a store with arbitrary records. Open must fail, or the record must survive an
// encoding round trip.
func FuzzLoad(f *testing.F) {
	c := room.Command{ID: room.ID{App: "a", Room: "r"}, User: "u", ClientMsgID: "1", Kind: room.Message, Content: "hi"}
	f.Add(encode(1, &wire.PendingRecord{SinceMs: 5, Command: c.Append(nil)}).Value)
	f.Add(encode(1, &wire.PendingRecord{Command: c.Append(nil), Refusal: wire.Errorf(wire.CodeNotMember, "no")}).Value)
	f.Add([]byte{recordVersion + 1})
	f.Fuzz(func(t *testing.T, value []byte) {
		d := &disk{records: map[string][]byte{string(recordKey(1)): value, string(recordKey(2)): value}}
		if _, err := Open(Config{Store: d}); err != nil {
			return
		}
		r, c, err := decode(value)
		if err != nil {
			t.Fatalf("Open accepted a record that decode rejects: %v", err)
		}
		r.Command = c.Append(nil)
		if again, _, err := decode(encode(1, r).Value); err != nil || !bytes.Equal(again.Command, r.Command) {
			t.Fatalf("%v becomes %v, %v", r, again, err)
		}
	})
}
