package linkpreview

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
)

// fill requests n different links for apps and users in turn, and returns how many were admitted.
func fill(c *cache, n, apps, users int, finish bool) (admitted int) {
	for i := range n {
		e, isNew, _ := c.acquire(key{room.ID{App: fmt.Sprint(i % apps)}, fmt.Sprint(i)}, fmt.Sprint(i%users))
		if !isNew {
			continue
		}
		if admitted++; finish {
			e.finish(admin.LinkPreviewInfo{})
		}
	}
	return admitted
}

func TestConcurrentFetchesAreLimited(t *testing.T) {
	for _, c := range []struct{ apps, users, want int }{{1, 1, maxUserFetches}, {1, 100, maxAppFetches}, {100, 1, maxFetches}} {
		if got := fill(newCache(), 100, c.apps, c.users, false); got != c.want {
			t.Errorf("%+v: %d fetches run", c, got)
		}
	}
}

func TestRateLimitAndExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCache()
		for range 2 {
			if got := fill(c, 200, 1, 1, true); got != maxFetchesPerMinute {
				t.Errorf("%d fetches in a minute", got)
			}
			time.Sleep(time.Minute)
		}
		time.Sleep(cacheLife)
		synctest.Wait()
		if len(c.entries) > 0 {
			t.Errorf("%d previews stay in memory", len(c.entries))
		}
	})
}

func TestCacheSizeAndAppDeletion(t *testing.T) {
	c := newCache()
	if got := fill(c, maxEntries+5, 1, 100, true); got != maxEntries+5 || len(c.entries) != maxEntries {
		t.Errorf("%d fetches left %d entries", got, len(c.entries))
	}
	fill(c, 2, 2, 1, true)
	if c.endApp("0"); len(c.entries) != 1 {
		t.Errorf("%d entries remain, want that of the other app", len(c.entries))
	}
}
