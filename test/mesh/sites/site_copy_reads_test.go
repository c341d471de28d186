package sites_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestLimitedSiteSeesNoUnrelatedSearch(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, w *simcluster.LimitedWorld) {
		defer w.ExpectNoRefusals()
		w.AddLimitedSite("shop")
		sam := w.SignInAt(simcluster.ViaBox+1, "sam")
		w.AwaitHome("sam", "shop")
		w.Say(w.Pia, "plant/news", "gasket")
		time.Sleep(time.Minute)
		searchedAtSite := func() bool {
			return simcluster.Value(t, simcluster.Scrape(w.Nodes[w.Peers[simcluster.ViaBox].ID].Node), `starling_search_blocks_total{result="read"}`) > 0
		}
		expectHit := func(page admin.SearchPage, err error) {
			t.Helper()
			if err != nil || len(page.Hits) != 1 || slices.ContainsFunc(page.Unreachable, func(g admin.SearchGap) bool { return g.Code != wire.CodeStale }) {
				t.Errorf("the search returned %+v, %v", page, err)
			}
		}
		args := admin.SearchMessagesArgs{Query: "gasket"}
		expectHit(admin.SearchMessages.Call(w.Soon(), sam, args))
		args.Linearizable = true
		expectHit(admin.SearchMessages.Call(w.Soon(), w.Kai, args))
		expectHit(admin.SearchMessages.Call(w.Soon(), sam, args))
		if searchedAtSite() {
			t.Error("the site received the query of a user who has no room there")
		}
		args.Room = "plant/news"
		expectHit(admin.SearchMessages.Call(w.Soon(), w.Kai, args))
		if !searchedAtSite() {
			t.Error("the site did not search a room that was named")
		}
	})
}

func TestUsageIncludesAnOfflineSite(t *testing.T) {
	t.Parallel()
	simcluster.RunLimitedSite(t, false, func(t *testing.T, w *simcluster.LimitedWorld) {
		w.Say(w.Pia, "plant/news", "gasket")
		stored := func() uint64 {
			time.Sleep(2 * time.Minute)
			return w.UsageOf("fra-1", "demo").StoredEvents
		}
		before := stored()
		w.CutSite("plant")
		during := stored()
		w.Net.Heal()
		if after := stored(); before == 0 || during != before || after != before {
			t.Errorf("stored events: %d before the cut, %d during it, %d after it", before, during, after)
		}
	})
}
