package mesh_test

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
)

func TestSitesAreLinkedOnlyWhileInUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.survive = geo.SurviveNone
		w.startAll()
		defer w.stopAll()
		plant, mill := w.addSite("plant", 1, "demo")[0], w.addSite("mill", 1, "demo")[0]
		expectLink := func(when string, want bool) {
			t.Helper()
			if got := w.nodes[plant].node.LinkedTo(mill); got != want {
				t.Errorf("%s, the link between the sites is up: %v", when, got)
			}
		}
		time.Sleep(20 * time.Second)
		expectLink("before any use", false)
		pia := w.dial("pia", w.peerIndex(plant))
		defer pia.Close()
		w.say(pia, "mill/floor", "hello", 1)
		expectLink("after a send", true)
		time.Sleep(6 * time.Minute)
		expectLink("long after it", false)
		read := readingNewest(pia, "mill/floor", client.Linearizable())
		ok(t, read(t.Context()))
		if traffic := w.showPlant("fra-1").Traffic; len(traffic) != 5 || traffic[0].Sent == 0 || traffic[1].Sent == 0 {
			t.Errorf("the traffic is %v", traffic)
		}
		w.cutSite("mill")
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
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		mill := w.addSite("mill", 1, "demo")[0]
		w.setHome("plant", "pia")
		w.awaitHome("pia", "plant")
		pia, kai := w.signIn(viaBox, edge.Claims{User: "pia"}), w.signIn(w.peerIndex(mill), edge.Claims{User: "kai"})
		w.group("mill/floor", kai, pia)
		live := watchLive(t.Context(), pia, "pia")
		time.Sleep(10 * time.Second)
		for i, site := range []string{"plant", "mill"} {
			w.cutSite(site)
			time.Sleep(time.Minute)
			w.net.Heal()
			w.say(kai, "mill/floor", "hello")
			w.expect(fmt.Sprint("mill/floor=", i+1), func() (list string) {
				for _, e := range live.entries() {
					list += fmt.Sprintf("%s=%d%s", e.Room, e.Unread, staleMark(e.Stale))
				}
				return list
			})
		}
	})
}
