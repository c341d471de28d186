package media

import (
	"testing"
	"time"
)

func TestPicker(t *testing.T) {
	const dropped = -1
	p, now := NewPicker(2), time.Now()
	admit := func(what string, after time.Duration, source uint32, level uint8, want int) {
		t.Helper()
		now = now.Add(after)
		got, ok := p.Admit(source, level, now)
		if !ok {
			got = dropped
		}
		if got != want {
			t.Fatalf("%s: got slot %d, want %d", what, got, want)
		}
	}
	admit("silence", 0, 1, Audible-1, dropped)
	admit("first", 0, 1, 100, 0)
	admit("second", 0, 2, 90, 1)
	admit("slightly louder, soon after a switch", 0, 3, 93, dropped)
	for range 4 {
		admit("first again", 300*time.Millisecond, 1, 100, 0)
		admit("second again", 0, 2, 90, 1)
	}
	admit("about as loud", 0, 3, 91, dropped)
	admit("slightly louder, later", 0, 3, 93, 1)
	admit("replaced", 0, 2, 90, dropped)
	admit("much louder", 0, 4, 110, 1)
	admit("short silence", Hold, 1, 0, 0)
	admit("long silence", time.Millisecond, 1, 0, dropped)
	admit("quiet, in a slot that fell silent", 0, 5, Audible, 0)
	admit("back in the same slot", 0, 4, 110, 1)
	p.Remove(4)
	admit("in a freed slot", 0, 6, Audible, 1)
}
