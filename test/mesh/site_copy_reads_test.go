package mesh_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

func TestLimitedSiteSeesNoUnrelatedSearch(t *testing.T) {
	t.Parallel()
	runLimitedSite(t, false, func(t *testing.T, w *limitedWorld) {
		defer w.expectNoRefusals()
		w.addLimitedSite("shop")
		sam := w.signInAt(viaBox+1, "sam")
		w.awaitHome("sam", "shop")
		w.say(w.pia, "plant/news", "gasket")
		time.Sleep(time.Minute)
		searchedAtSite := func() bool {
			return value(t, scrape(w.nodes[w.peers[viaBox].ID].node), `starling_search_blocks_total{result="read"}`) > 0
		}
		expectHit := func(page admin.SearchPage, err error) {
			t.Helper()
			if err != nil || len(page.Hits) != 1 || slices.ContainsFunc(page.Unreachable, func(g admin.SearchGap) bool { return g.Code != wire.CodeStale }) {
				t.Errorf("the search returned %+v, %v", page, err)
			}
		}
		args := admin.SearchMessagesArgs{Query: "gasket"}
		expectHit(admin.SearchMessages.Call(w.soon(), sam, args))
		args.Linearizable = true
		expectHit(admin.SearchMessages.Call(w.soon(), w.kai, args))
		expectHit(admin.SearchMessages.Call(w.soon(), sam, args))
		if searchedAtSite() {
			t.Error("the site received the query of a user who has no room there")
		}
		args.Room = "plant/news"
		expectHit(admin.SearchMessages.Call(w.soon(), w.kai, args))
		if !searchedAtSite() {
			t.Error("the site did not search a room that was named")
		}
	})
}

func TestUsageIncludesAnOfflineSite(t *testing.T) {
	t.Parallel()
	runLimitedSite(t, false, func(t *testing.T, w *limitedWorld) {
		w.say(w.pia, "plant/news", "gasket")
		stored := func() uint64 {
			time.Sleep(2 * time.Minute)
			return w.usageOf("fra-1", "demo").StoredEvents
		}
		before := stored()
		w.cutSite("plant")
		during := stored()
		w.net.Heal()
		if after := stored(); before == 0 || during != before || after != before {
			t.Errorf("stored events: %d before the cut, %d during it, %d after it", before, during, after)
		}
	})
}
