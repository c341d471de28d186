package access_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// readStreams has eight users read a streamed message at a node, and returns the bytes that each has on average.
func readStreams(t *testing.T, w *simcluster.FunctionWorld, node int, seq uint64) func() int {
	const readers = 8
	var received atomic.Int64
	for i := range readers {
		follow, err := w.User(fmt.Sprint("reader", i), node).Follow(t.Context(), "lobby", seq)
		ok(t, err)
		go func() {
			for update := range follow.ReadStream(t.Context(), seq) {
				received.Add(int64(len(update.Added)))
			}
		}()
	}
	return func() int { return int(received.Load()) / readers }
}

func TestOneStreamLeavesEgressToOthers(t *testing.T) {
	for node, region := range []string{"fra", "iad"} { // the readers are at the leader, or at a mirror
		t.Run(region, func(t *testing.T) {
			simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
				author := w.User(simcluster.ReneID, 0)
				seq := w.Post(author, client.Message{Room: "lobby", Content: "hello"}) + 1
				w.MoveDemoRoom("lobby", "fra")
				w.SetProfileSetting("egress=4000")
				time.Sleep(3 * time.Second)
				out := simcluster.StartStream(t, author, client.Message{Room: "lobby"}, "")
				received := readStreams(t, w, node, seq)
				write := func(text string) {
					time.Sleep(3 * time.Second)
					_, err := out.WriteString(text)
					ok(t, err)
				}
				write(strings.Repeat("x", 8000))
				write("more")
				time.Sleep(time.Second)
				own, other := sendOnce(w.RawAs(simcluster.ReneID), "lobby"), sendOnce(w.RawAs("bob"), "other")
				if own.GetQuota() != relay.QuotaEgress || other != nil || received() != 8000 {
					t.Errorf("the author gets %v, another user %v, and readers have %d bytes", own, other, received())
				}
				time.Sleep(30 * time.Second)
				if received() != 8004 {
					t.Errorf("once the debt is repaid, readers have %d bytes", received())
				}
				ok(t, out.Close())
			})
		})
	}
}

func TestDeliveriesAtASiteCountAgainstTheirAuthor(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		author := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "rene"})
		w.Say(author, "news", "hello")
		for i := range 8 {
			reader := w.SignIn(simcluster.ViaBox, edge.Claims{User: fmt.Sprint("reader", i)})
			_, err := reader.Follow(t.Context(), "news", 0)
			ok(t, err)
		}
		w.SetProfileSetting("egress=4000")
		time.Sleep(30 * time.Second)
		heavy, bob, refused := w.RawAs("rene"), w.RawAs("bob"), false
		for range 8 {
			w.Say(author, "news", strings.Repeat("x", 4000))
		}
		for second := range 30 {
			time.Sleep(time.Second)
			refused = refused || sendOnce(heavy, "other").GetQuota() == relay.QuotaEgress
			if e := sendOnce(bob, "other"); e != nil {
				t.Fatalf("second %d: another user gets %v", second, e)
			}
		}
		if !refused {
			t.Error("the author was never refused")
		}
	})
}
