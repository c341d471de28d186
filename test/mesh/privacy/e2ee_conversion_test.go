package privacy_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var converted = room.DirectID("ann", "bob")

// withDistantSender runs a test in which ann is at the leader of a plain direct room, and bob has sent
// to it through a node without a replica. The app has a pre-send hook.
func withDistantSender(t *testing.T, test func(api *simcluster.StateWorld, w e2eeWorld, ann, bob *mlsDevice)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		api := simcluster.PrepareStateWorld(t, "iad", "sin")
		api.Survive = geo.SurviveNone
		api.Web.HandleFunc("backend.test/check", func(response http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(&api.Hooked, r.Body)
			_, _ = io.WriteString(response, `{"action":"accept"}`)
		})
		api.StartAll()
		defer api.Close()
		w := enableE2EE(&simcluster.HomesWorld{World: api.World})
		defer func() { simcluster.CloseAll(w.Clients...) }()
		ok(t, w.Put("dm/*", "iad"))
		time.Sleep(time.Second)
		ok(t, w.Put("inbox/*", "sin"))
		api.Call("SetHook", `{"hook":{"name":"check","kind":"HOOK_KIND_BEFORE_SEND","url":"https://backend.test/check","withinMs":1000}}`)
		time.Sleep(2 * time.Second)
		ann, bob := w.device(0, "ann"), w.device(1, "bob")
		for range 2 {
			w.Say(bob.Client, converted, "earlier")
		}
		test(api, w, ann, bob)
	})
}

func TestE2EEConversionReachesNodesWithoutReplica(t *testing.T) {
	withDistantSender(t, func(api *simcluster.StateWorld, w e2eeWorld, ann, bob *mlsDevice) {
		timed := func(send func()) time.Duration {
			start := time.Now()
			send()
			return time.Since(start)
		}
		w.Group("~iad/team", bob.Client)
		w.Say(bob.Client, "~iad/team", "a group is never converted")
		time.Sleep(10 * time.Minute)
		toGroup := timed(func() { w.Say(bob.Client, "~iad/team", "one round trip") })
		if toDirect := timed(func() { w.Say(bob.Client, converted, "also one") }); toDirect > toGroup*5/4 {
			w.T.Errorf("a send to a direct room takes %v, and one to a group %v", toDirect, toGroup)
		}

		ann.sends("", conversion(converted))
		time.Sleep(time.Second)
		bob.sends(wire.CodeEncrypted, client.Message{Room: converted, Content: plainMarker, Level: client.LevelAccepted})
		hooked := api.Hooked.Take()
		w.equal([]bool{strings.Contains(hooked, "earlier"), strings.Contains(hooked, plainMarker)}, "[true false]")
		w.equal(w.Found(plainMarker), "[]")
	})
}

// The sender's node cannot know yet, so only the leaders keep the text from the disks.
func TestE2EETextThatOutrunsAConversionIsNotStored(t *testing.T) {
	withDistantSender(t, func(_ *simcluster.StateWorld, w e2eeWorld, ann, bob *mlsDevice) {
		first := client.Message{Room: converted, ID: "first", Content: "before"}
		seq := bob.sends("", first)
		eve := w.device(1, "eve")
		ann.sends("", conversion(converted))
		answered := make(chan string, 4)
		later := &client.Detail{Until: time.Now().Add(time.Hour), Conversation: &client.Conversation{Room: converted}}
		expect := func(d *mlsDevice, code string, m client.Message) {
			ack, err := d.Publish(w.Soon(), m)
			if wire.Code(err) != code || err == nil && ack.Seq != seq {
				w.T.Errorf("%+v: got %+v, %v; want the code %q", m, ack, err, code)
			}
			answered <- code
		}
		go expect(bob, "", first)
		go expect(bob, wire.CodeEncrypted, client.Message{Room: converted, Content: plainMarker})
		go expect(bob, wire.CodeEncrypted, client.Message{Room: bob.inbox(), Kind: client.KindLater, Content: plainMarker, Detail: later})
		go expect(eve, wire.CodeNotFound, client.Message{Room: converted, Content: plainMarker})
		for range cap(answered) {
			<-answered
		}
		w.equal(w.Found(plainMarker), "[]")
	})
}

func TestE2EEConversionDuringACutReachesNoHook(t *testing.T) {
	withDistantSender(t, func(api *simcluster.StateWorld, w e2eeWorld, ann, bob *mlsDevice) {
		ann.sends("", conversion(converted))
		w.CutOffNode("sin-1") // before the event arrives
		time.Sleep(20 * time.Second)
		time.AfterFunc(5*time.Second, w.Net.Heal)
		bob.sends(wire.CodeEncrypted, client.Message{Room: converted, Content: plainMarker})
		w.equal(strings.Contains(api.Hooked.Take(), plainMarker), "false")
		w.equal(w.Found(plainMarker), "[]")
	})
}
