package health

import (
	"testing"
	"time"

	"github.com/starling-im/starling/internal/ops/regions"
)

func TestUnsettledPlacement(t *testing.T) {
	for unsettled, want := range map[time.Duration]int{0: 0, time.Minute: 0, time.Hour: 1} {
		if got := unsettledPlacement(&snapshot{regions: regions.Health{UnsettledFor: unsettled}}); len(got) != want {
			t.Errorf("after %v: got %+v, want %d findings", unsettled, got, want)
		}
	}
}
