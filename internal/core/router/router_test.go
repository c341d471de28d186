package router

import (
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// A directory change invalidates the cached home groups: a rule may have changed.
func TestBelongsByOneDirectory(t *testing.T) {
	var c homeCache
	before, after, lobby := new(directory.State), new(directory.State), room.ID{App: "demo", Room: "lobby"}
	c.put(before, lobby, 3)
	if group, ok := c.get(before, lobby); !ok || group != 3 {
		t.Errorf("get = %d, %v; want 3, true", group, ok)
	}
	if group, ok := c.get(after, lobby); ok {
		t.Errorf("group %d is still cached after a directory change", group)
	}
}

// A feed that ends wakes the room's next feed, which shares its channel.
func TestTurnsOutliveAFeed(t *testing.T) {
	var rt Router
	id := room.ID{App: "demo", Room: "lobby"}
	first, second := rt.Relocated(id).Done(), rt.Relocated(id).Done()
	rt.NotifyRelocated(id) // the first feed ends
	select {
	case <-second:
	default:
		t.Error("the second feed would never learn of a move")
	}
	<-first
	if n := len(rt.relocations.rooms); n > 0 {
		t.Errorf("%d channels leaked", n)
	}
}
