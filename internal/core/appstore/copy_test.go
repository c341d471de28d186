package appstore

import "testing"

// A restore announces one version with the app, and the next after it has imported the room.
func TestEmptyCopyStillExpectsValues(t *testing.T) {
	c := new(localCopy)
	expect := func(when, name, version string, want bool) {
		t.Helper()
		if got := c.expects(name, version); got != want {
			t.Errorf("%s: expects(%q, %q) = %v, want %v", when, name, version, got, want)
		}
	}
	load := func(saved *savedIndex) {
		c.incoming.Store(saved)
		c.current.Store(saved)
		c.settle(0)
	}
	load(new(savedIndex))
	expect("before any download", "bots", "archived", true)

	empty := &savedIndex{Version: "archived"}
	load(empty)
	expect("while the room is missing", "bots", "archived", false)
	expect("after the import", "bots", "restored", true)
	c.settle(1)
	expect("after one failure", "bots", "restored", true)
	c.settle(strandedAfterFailures)
	expect("while cut off", "bots", "restored", false)

	load(empty)
	restored := &savedIndex{Version: "restored", Index: empty.Index.next("bots", &entry{Info: Info{Name: "bots"}})}
	c.incoming.Store(restored)
	expect("during the download", "bots", "restored", true)
	expect("during the download", "functions", "restored", false)
	load(restored)
	expect("with a first copy", "functions", "newer", false)
}
