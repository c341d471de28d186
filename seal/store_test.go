package seal

import (
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestStoreIsAlwaysEncrypted(t *testing.T) {
	now, id := time.Now(), room.ID{App: "shop", Room: room.StoreRoom}
	bare := (*Ring)(nil).WithClusterSecret([]byte("one cluster"))
	c, other := room.Command{ID: id, Kind: room.Message, Content: "secret"}, room.Command{ID: room.ID{App: "shop", Room: "lobby"}, Kind: room.Message, Content: "hello"}
	bare.Seal(&c, now)
	bare.Seal(&other, now)
	if !room.Sealed(c.Content) || other.Content != "hello" {
		t.Fatalf("without a content key, the store has %q and another room %q", c.Content, other.Content)
	}
	if _, err := bare.WithClusterSecret([]byte("another cluster")).Open(id, c.Content); err == nil {
		t.Error("another cluster can decrypt the store")
	}
	keyed, err := Parse(NewKey("shop", now))
	if err != nil {
		t.Fatal(err)
	}
	keyed = keyed.WithClusterSecret([]byte("one cluster"))
	e := room.Event{Kind: room.Message, Content: c.Content}
	if renewed, err := keyed.Renew(id, &e, now); !renewed || err != nil {
		t.Fatalf("re-encrypting with the app's first key: %v, %v", renewed, err)
	}
	if plain, err := keyed.Open(id, e.Content); plain != "secret" || err != nil {
		t.Errorf("with the app's key: %q, %v", plain, err)
	}
	if _, err := bare.Open(id, e.Content); wire.Code(err) != wire.CodeKeyMissing {
		t.Errorf("without the app's key: got %v, want key_missing", err)
	}
}
