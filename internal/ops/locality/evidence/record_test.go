package evidence

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/geo"
)

func TestRecordInNewRegions(t *testing.T) {
	day := func(n int) time.Time { return time.Unix(0, 0).Add(time.Duration(n) * 24 * time.Hour) }
	opened := map[string]int64{"sin": day(100).UnixMilli(), "nrt": day(101).UnixMilli()}
	for _, c := range []struct {
		name, home   string
		first, start int
		// One visit follows each day. "*" marks a session from before the start, and "!" a write.
		visits, want string
	}{
		{"a resident adopts it", "fra", 1, 102, "sin sin", "sin! sin"},
		{"a traveller returns, and is one next time", "fra", 1, 102, "sin iad fra sin", "sin! sin>iad! fra! fra>sin!"},
		{"a tour of new regions", "fra", 1, 102, "nrt sin fra", "nrt! sin! fra!"},
		{"an old session is no return", "fra", 1, 102, "sin fra*", "sin! sin>fra!"},
		{"a visit before it had a group", "fra", 1, 99, "sin sin", "fra>sin! sin!"},
		{"a home that gets a group", "sin", 1, 99, "sin sin sin", "sin sin! sin"},
		{"a user who is newer", "fra", 101, 102, "sin", "fra>sin!"},
		{"a late visit", "fra", 1, 114, "sin", "fra>sin!"},
		{"a late return", "fra", 1, 102, strings.Repeat("sin ", 14) + "fra", "sin! " + strings.Repeat("sin ", 13) + "sin>fra!"},
		{"a home without nodes", "gone", 1, 102, "iad fra", "iad! iad>fra!"},
	} {
		r := Record{Whereabouts: geo.Whereabouts{}.Seen(c.home, day(c.first))}
		var got []string
		for i, visit := range strings.Fields(c.visits) {
			now := day(c.start + i)
			region, old := strings.CutSuffix(visit, "*")
			s := Session{Region: region, Since: now, RoomRegion: "fra", InboxRegion: "fra", HomeGone: r.Home == "gone"}
			if old {
				s.Since = day(c.start - 1)
			}
			if opened[region] <= now.UnixMilli() {
				s.RoomRegion, s.Opened = region, opened[region]
			}
			next, changed := r.Update(s, now)
			text := strings.TrimSuffix(next.Home+">"+next.Away, ">")
			if changed {
				r, text = next, text+"!"
			}
			got = append(got, text)
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
