package access_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/usage/pricing"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Every node reports the usage summed over three nodes, even while one is down. Counting continues
// when it returns.
func TestUsageIsSummed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"fra-1", "fra-2", "fra-3"}
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		for _, n := range nodes {
			w.Start(n)
		}
		defer w.StopAll()
		var clients []*client.Client
		for i := range nodes {
			c := w.Dial("alice", i)
			clients = append(clients, c)
			for range i + 1 {
				simcluster.Say(t, c, client.Message{Room: "lobby", Content: "hello"})
			}
		}
		simcluster.Say(t, clients[0], client.Message{Room: client.DirectRoom("alice", "bob"), Content: "of which inboxes hear"})
		time.Sleep(2 * time.Minute)
		for _, n := range nodes {
			u := w.UsageOf(n, "demo")
			if u.Messages != 7 || u.PeakConnections != 3 || u.ConnectionHours < 0.095 || u.ConnectionHours > 0.11 || u.BytesOut == 0 || u.StoredEvents != 7 {
				t.Errorf("%s has %+v", n, u)
			}
		}
		ok(t, clients[2].Close())
		w.Stop("fra-3")
		time.Sleep(65 * time.Second) // offsets its sampling times from the other nodes
		if u := w.UsageOf("fra-1", "demo"); u.Messages != 7 || u.UnreachableNodes != 1 {
			t.Errorf("without a node %+v", u)
		}
		b := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0)
		if u, err := b.GetUsage(t.Context(), &apiv1.GetUsageRequest{}); u.GetUnreachableNodes() != 1 {
			t.Errorf("without a node, GetUsage returned %v, %v", u, err)
		}
		costs, err := apiv1.NewCostServiceClient(b.HTTP, b.URL).ListCosts(t.Context(), &apiv1.ListCostsRequest{Prices: "currency: USD\negress: 0.09 per GB"})
		if len(costs.GetCosts()) != 1 || costs.Costs[0].UnreachableNodes != 1 {
			t.Errorf("without a node, ListCosts returned %v, %v", costs, err)
		}
		w.Start("fra-3")
		time.Sleep(10 * time.Second)
		simcluster.Say(t, clients[0], client.Message{Room: "lobby", Content: "again"})
		time.Sleep(10 * time.Second)
		if u := w.UsageOf("fra-3", "demo"); u.Messages != 8 || u.UnreachableNodes != 0 {
			t.Errorf("in the end %+v", u)
		}
		// A former leader stops counting the group's storage.
		for i := range 9 {
			n := nodes[i%3]
			_, err := w.First().Operate(t.Context(), "groups.move-leader", "1", n)
			ok(t, err)
			for range 13 {
				time.Sleep(time.Second)
				if u := w.UsageOf("fra-2", "demo"); u.StoredEvents > 8 {
					t.Fatalf("%s leads, and there are %d events", n, u.StoredEvents)
				}
			}
		}
		for _, c := range clients[:2] {
			ok(t, c.Close())
		}
	})
}

// A killed node loses only the last seconds of its usage counts.
func TestUsageOutlivesAKill(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Start("fra-1")
		defer w.StopAll()
		for i := range 3 {
			c := w.Dial("alice", 0)
			for range 10 {
				simcluster.Say(t, c, client.Message{Room: "lobby", Content: "hello"})
			}
			time.Sleep(7 * time.Second)
			w.Kill("fra-1", 0)
			ok(t, c.Close())
			w.Start("fra-1")
			if u := w.UsageOf("fra-1", "demo"); u.Messages != uint64(10*(i+1)) || u.ConnectionHours == 0 {
				t.Errorf("after %d kills %+v", i+1, u)
			}
		}
	})
}

func TestWhatIsSentAgainCountsOnce(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		for range 3 {
			simcluster.Say(t, alice, client.Message{Room: "lobby", ID: "1", Content: "hello"})
		}
		time.Sleep(3 * time.Second)
		if used := w.UsageOf("iad-1", "demo"); used.Messages != 1 {
			t.Errorf("used is %+v", used)
		}
	})
}

func TestOnlyMessagesCountAsMessages(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		for _, m := range []client.Message{
			{Room: "team", Kind: client.KindCreate, Access: client.AccessGroup},
			{Room: "team", Content: "hello"},
			{Room: "team", Kind: client.KindAction, Content: "waves"},
			{Room: "team", Kind: client.KindReact, Detail: &client.Detail{Target: 2, Key: "+1"}},
			{Room: "team", Kind: client.KindEdit, Content: "hi", Detail: &client.Detail{Target: 2}},
		} {
			simcluster.Say(t, alice, m)
		}
		name := "Alice"
		update := admin.SetProfileArgs{User: "alice", Update: admin.ProfileUpdate{Name: &name}}
		_, err := admin.SetProfile.Call(t.Context(), alice, update)
		ok(t, err)
		time.Sleep(3 * time.Second)
		if used := w.UsageOf("iad-1", "demo"); used.Messages != 2 || used.OtherEvents != 4 {
			t.Errorf("want 2 messages and 4 other events in %+v", used)
		}
	})
}

func TestStoredSizeIsRightOrUnknown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		w.StartAll()
		defer w.StopAll()
		const events, size = 40, 1000
		c := w.Dial("alice", 0)
		for range events {
			simcluster.Say(t, c, client.Message{Room: "lobby", Content: strings.Repeat("x", size)})
		}
		ok(t, c.Close())
		time.Sleep(2 * time.Minute)
		want := w.UsageOf("fra-1", "demo")
		if want.StoredUnknown || want.FilesUnknown || want.StoredEvents != events || want.StoredBytes/events/size != 1 {
			t.Fatalf("for %d events of %d bytes, the usage is %+v", events, size, want)
		}
		watch := func(change string) {
			t.Helper()
			for waited := time.Duration(0); waited < 30*time.Second; waited += 200 * time.Millisecond {
				u := w.UsageOf("fra-2", "demo")
				isRight := u.StoredEvents == want.StoredEvents && u.StoredBytes == want.StoredBytes
				if u.StoredUnknown && waited > 20*time.Second || !u.StoredUnknown && !isRight {
					t.Fatalf("%v after %s, the usage is %+v", waited, change, u)
				}
				time.Sleep(200 * time.Millisecond)
			}
		}
		for _, node := range []string{"fra-1", "fra-2", "fra-3"} {
			_, err := w.First().Operate(t.Context(), "groups.move-leader", "1", node)
			ok(t, err)
			watch("a move of the leader to " + node)
		}
		w.Kill("fra-3", 0)
		watch("the leader's crash")
		w.StopAll()
		w.StartAll()
		watch("a restart")
	})
}

// Storage is billed from an app's first day, also for days on which nobody uses the app.
func TestStorageIsBilledFromTheFirstDay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(23*time.Hour + 50*time.Minute) // the test starts at midnight
		w := simcluster.NewWorld(t, "fra")
		w.StartAll()
		defer w.StopAll()
		c := w.Dial("alice", 0)
		simcluster.Say(t, c, client.Message{Room: "lobby", Content: "hello"})
		ok(t, c.Close())
		time.Sleep(2 * time.Minute)
		first := time.Now()
		time.Sleep(10 * time.Minute)
		prices, err := pricing.Parse("prices", "decimals: 0\nstored_events: 1000 per event-month")
		ok(t, err)
		bill := func(from, to int) string {
			day := func(n int) string { return first.UTC().AddDate(0, 0, n).Format(time.DateOnly) }
			args := admin.UsageArgs{App: "demo", Since: day(from), Until: day(to)}
			return prices.Cost(simcluster.OperateFirst(w, admin.Usage, args)[0]).Total
		}
		if got := bill(-31, -1); got != "0" {
			t.Errorf("the month before the app's first day costs %s", got)
		}
		if got, want := bill(-31, 0), bill(0, 0); got != want || want == "0" {
			t.Errorf("a period that ends on the first day costs %s, and that day %s", got, want)
		}
		if got, want := bill(1, 1), bill(0, 0); got != want {
			t.Errorf("an idle day costs %s, want %s", got, want)
		}
	})
}
