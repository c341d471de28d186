package push

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/feature/home/localstore"
)

// A failing queue is retried ever less often, and does not delay another one.
func TestReleaseRetriesBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 199*time.Second)
		defer cancel()
		failing, waiting := localstore.PushReleases.Key("demo", "alice"), localstore.PushReleases.Key("demo", "bob")
		began, passes := time.Now(), 0
		var seconds []int
		queues := func() []localstore.Key { return []localstore.Key{failing, waiting} }
		retryQueues(ctx, queues, func(_ context.Context, k localstore.Key) bool {
			if k == waiting {
				passes++
				return false
			}
			seconds = append(seconds, int(time.Since(began).Seconds()))
			return true
		})
		if !slices.Equal(seconds, []int{0, 5, 15, 35, 75, 135, 195}) || passes != 40 {
			t.Errorf("the failing queue was tried at %v s, and the other one %d times", seconds, passes)
		}
	})
}
