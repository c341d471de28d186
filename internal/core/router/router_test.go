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
