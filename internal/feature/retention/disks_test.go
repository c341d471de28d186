package retention

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/internal/peerop"
)

func TestFailedPurgeDelaysOnlyItsApp(t *testing.T) {
	node := peerop.NodePurges{Unpurged: []uint32{3}, UnpurgedApps: []string{"shop"}}
	for app, want := range map[string][]uint32{"shop": {3, 0}, "demo": {3}, "": {3, 0}} {
		if got := unpurgedFor(node, app); !slices.Equal(got, want) {
			t.Errorf("for app %q, the unpurged groups are %v, want %v", app, got, want)
		}
	}
}
