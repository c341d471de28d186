package sites_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestSitesAreLinkedOnlyWhileInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Survive = geo.SurviveNone
		w.StartAll()
		defer w.StopAll()
		plant, mill := w.AddSite("plant", 1, "demo")[0], w.AddSite("mill", 1, "demo")[0]
		expectLink := func(when string, want bool) {
			t.Helper()
			if got := w.Nodes[plant].Node.LinkedTo(mill); got != want {
				t.Errorf("%s, the link between the sites is up: %v", when, got)
			}
		}
		time.Sleep(20 * time.Second)
		expectLink("before any use", false)
		pia := w.Dial("pia", w.PeerIndex(plant))
		defer pia.Close()
		w.Say(pia, "mill/floor", "hello", 1)
		expectLink("after a send", true)
		time.Sleep(6 * time.Minute)
		expectLink("long after it", false)
		read := readingNewest(pia, "mill/floor", client.Linearizable())
		ok(t, read(t.Context()))
		if traffic := showPlant(w, "fra-1").Traffic; len(traffic) != 6 || traffic[0].Sent == 0 || traffic[1].Sent == 0 {
			t.Errorf("the traffic is %v", traffic)
		}
		w.CutSite("mill")
		time.Sleep(40 * time.Second)
		expectLink("during a cut", false)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		began := time.Now()
		if err := read(ctx); !strings.Contains(fmt.Sprint(err), `site "mill" is offline`) || time.Since(began) > 2*time.Second {
			t.Errorf("a read of the offline site ended after %v with %v", time.Since(began), err)
		}
	})
}

// A live list at one site follows a room of another again after either of them was offline.
func TestLiveListAcrossSitesRecovers(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		mill := w.AddSite("mill", 1, "demo")[0]
		w.SetHome("plant", "pia")
		w.AwaitHome("pia", "plant")
		pia, kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"}), w.SignIn(w.PeerIndex(mill), edge.Claims{User: "kai"})
		w.Group("mill/floor", kai, pia)
		live := simcluster.WatchLive(t.Context(), pia, "pia")
		time.Sleep(10 * time.Second)
		for i, site := range []string{"plant", "mill"} {
			w.CutSite(site)
			time.Sleep(time.Minute)
			w.Net.Heal()
			w.Say(kai, "mill/floor", "hello")
			w.Expect(fmt.Sprint("mill/floor=", i+1), func() (list string) {
				for _, e := range live.Entries() {
					list += fmt.Sprintf("%s=%d%s", e.Room, e.Unread, simcluster.StaleMark(e.Stale))
				}
				return list
			})
		}
	})
}
