package mesh_test

import (
	"crypto/tls"
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

const (
	oneDay = 24 * time.Hour
	// afterScan is long enough for one of fastScans.
	afterScan = 70 * time.Second
)

func (w *world) setClock(node string, ahead time.Duration) {
	set(nodes(node), ahead, 0)(&story{world: w})
}

func keepFor(room string, d time.Duration) client.Message {
	return client.Message{Room: room, ID: "keep", Kind: client.KindSet, Content: fmt.Sprint(int(d.Seconds())), Detail: &client.Detail{Key: "keep_s"}}
}

// clockWorld has a room that keeps messages for a week, and a signer, box, whose clock goes wrong.
type clockWorld struct {
	*world
	box, room string
}

// withClocks runs a test on a single node, on three ordinary nodes, or at a site.
func withClocks(t *testing.T, test func(w *clockWorld), shapes ...string) {
	t.Parallel()
	for _, shape := range shapes {
		t.Run(shape, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				regions := []string{"fra"}
				if shape == "three" {
					regions = []string{"fra", "iad", "sin"}
				}
				w := &clockWorld{newWorld(t, regions...), "fra-1", "~fra/line"}
				w.before, w.tokenLife = fastScans, 30*time.Minute
				w.certify(identity.NodeLife)
				w.startEach()
				defer w.stopAll()
				if shape == "site" {
					w.box, w.room = w.addSite("plant", 1, "demo")[0], "plant/line"
				}
				w.publish("pia", client.Message{Room: w.room, Content: "first"})
				w.publish(stewardName, keepFor(w.room, 7*oneDay))
				test(w)
			})
		})
	}
}

func (w *clockWorld) startEach() {
	for _, p := range w.peers {
		w.start(p.ID)
	}
	time.Sleep(15 * time.Second)
}

func (w *clockWorld) publish(user string, m client.Message) {
	w.t.Helper()
	c := w.dial(user, w.peerIndex(w.box))
	defer c.Close()
	say(w.t, c, m)
}

func (w *clockWorld) reboot(ahead time.Duration) {
	w.kill(w.box, 0)
	w.setClock(w.box, ahead)
	w.start(w.box)
	time.Sleep(afterScan)
}

func (w *clockWorld) expectConfirmed(want bool) {
	w.t.Helper()
	now, confirmed := w.nodes[w.box].node.Clock().Confirmed()
	if confirmed != want || confirmed && time.Since(now).Abs() > time.Second {
		w.t.Errorf("at %v, the node's time is %v, confirmed: %v", time.Now(), now, confirmed)
	}
	if found := headlines(w.diagnose(w.box)); slices.Contains(found, "critical clock_unconfirmed: node "+w.box) == want {
		w.t.Errorf("the doctor finds %q", found)
	}
}

// expectMessages checks the room's messages, and returns the time of the last.
func (w *clockWorld) expectMessages(want ...string) (last time.Time) {
	w.t.Helper()
	c := w.dial("pia", 0)
	defer c.Close()
	page, err := c.History(w.t.Context(), w.room, 0, 0, client.Linearizable())
	ok(w.t, err)
	var got []string
	for _, e := range page.Events {
		if e.Kind == client.KindMessage && e.Content != "" {
			got, last = append(got, e.Content), e.Time
		}
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the room has %q, want %q", got, want)
	}
	return last
}

func (w *clockWorld) expectTokenRefused(token, code string) {
	w.t.Helper()
	if f := w.signIn(token); f.GetError().GetCode() != code {
		w.t.Errorf("an expired token gets %v", f)
	}
}

func TestClockAheadDestroysNothing(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.publish("pia", client.Message{Room: w.room, Content: "brief", Detail: &client.Detail{TTL: time.Hour}})
		w.publish("pia", client.Later("pia", client.Message{Room: w.room, Content: "tomorrow"}, time.Now().Add(oneDay)))
		for _, days := range []time.Duration{8, 25, 400} {
			w.reboot(days * oneDay)
			w.expectConfirmed(len(w.peers) > 1)
		}
		if len(w.peers) == 1 {
			w.tokenLife += 400 * oneDay // a lone node takes only tokens that are valid by its clock
		}
		w.sendThrough(w.box, w.room, "during")
		w.tokenLife = 0
		w.reboot(0)
		w.expectConfirmed(true)
		w.sendThrough(w.box, w.room, "after")
		if at := w.expectMessages("first", "brief", "during", "after"); time.Since(at).Abs() > 10*time.Second {
			w.t.Errorf("at %v, a new message has the time %v", time.Now(), at)
		}
	}, "single", "three", "site")
}

func TestClockResetKeepsSignIn(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		expired := tokenFor(w.t, w.key, -time.Minute)
		w.reboot(time.Until(time.Unix(600, 0)))
		w.expectConfirmed(len(w.peers) > 1)
		w.expectTokenRefused(expired, wire.CodeTokenExpired)
		w.sendThrough(w.box, w.room, "during")
		w.setClock(w.box, 0)
		time.Sleep(afterScan)
		w.expectConfirmed(true)
		w.expectMessages("first", "during")
	}, "single", "three", "site")
}

func TestClockResetRefusesTokensThatExpiredMeanwhile(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		before := tokenFor(w.t, w.key, 10*time.Minute)
		time.Sleep(time.Second)
		w.stopAll()
		time.Sleep(10 * time.Minute)
		during := tokenFor(w.t, w.key, 5*time.Minute)
		time.Sleep(10 * time.Minute)
		w.setClock(w.box, time.Until(time.Unix(600, 0)))
		w.startEach()
		w.expectTokenRefused(before, wire.CodeUnavailable)
		w.sendThrough(w.box, w.room, "with a new token")
		w.expectTokenRefused(during, wire.CodeUnavailable)
	}, "single")
}

// A bad time server moves all clocks at once.
func TestClocksJumpTogether(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		for _, ahead := range []time.Duration{8 * oneDay, 0} {
			set(all, ahead, 0)(&story{world: w.world})
			time.Sleep(afterScan)
			w.expectConfirmed(ahead == 0)
		}
		w.expectMessages("first")
	}, "three")
}

func TestClockAfterAMonthOff(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.publish("pia", client.Later("pia", client.Message{Room: w.room, Content: "scheduled"}, time.Now().Add(oneDay)))
		old, err := edge.Mint(w.key, edge.Claims{User: "pia", Expires: time.Now().Add(time.Hour)})
		ok(w.t, err)
		time.Sleep(time.Second)
		w.stopAll()
		time.Sleep(31 * oneDay) // the certificates expire too
		w.startEach()
		want := []string{"scheduled"}
		if len(w.peers) == 1 {
			w.expectTokenRefused(old, wire.CodeUnavailable)
			w.publish("pia", client.Message{Room: w.room, Content: "during", Detail: &client.Detail{TTL: time.Hour}})
			w.reboot(0)
			w.expectConfirmed(false)
			w.expectMessages("first", "during")
			want = []string{"during", "scheduled"}
		}
		if len(w.peers) < 3 { // a site cannot confirm the time of the cloud
			w.nodes["fra-1"].node.Clock().ConfirmSystem()
		}
		time.Sleep(2 * afterScan)
		w.expectConfirmed(true)
		w.expectTokenRefused(old, wire.CodeTokenExpired)
		w.expectMessages(want...)
	}, "single", "three", "site")
}

// A machine without a battery resumes its clock where it stopped, until a time server answers.
func TestClockBehindExpiresNothingEarly(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		time.Sleep(time.Second)
		w.stopAll()
		time.Sleep(10 * oneDay)
		w.setClock(w.box, -10*oneDay)
		w.startEach()
		w.tokenLife -= 10 * oneDay
		w.sendThrough(w.box, w.room, "behind")
		w.tokenLife = 0
		w.setClock(w.box, 0)
		w.nodes[w.box].node.Clock().ConfirmSystem()
		w.reboot(0)
		w.expectMessages("behind")
		w.skip(7 * oneDay)
		w.tokenLife = 7*oneDay + time.Hour
		time.Sleep(afterScan)
		w.expectMessages()
	}, "single")
}

// Earlier releases signed such certificates when their clock was ahead.
func TestClockHealsAFutureCertificate(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.stopAll()
		for _, p := range w.peers {
			pair, err := tls.LoadX509KeyPair(w.path(p.ID+".pem"), w.path(p.ID+".key"))
			ok(w.t, err)
			authority, err := w.root.ForRegion(p.Region, time.Now())
			ok(w.t, err)
			chain, err := authority.Sign(identity.Request{Node: p.ID, Region: p.Region, Key: pair.Leaf.PublicKey}, time.Now().Add(25*oneDay))
			ok(w.t, err)
			w.write(p.ID+".pem", chain)
			ok(w.t, os.Remove(w.path(p.ID+"/clock.json")))
		}
		w.startEach()
		for _, p := range w.peers {
			w.sendThrough(p.ID, w.room, "healed")
		}
	}, "single", "three")
}

func TestClockThatResumedIsOutvoted(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		time.Sleep(time.Second)
		w.stopAll()
		time.Sleep(6 * oneDay)
		w.setClock(w.box, -6*oneDay)
		w.startEach()
		w.setClock(w.box, 0)
		time.Sleep(afterScan)
		for _, p := range w.peers {
			w.box = p.ID
			w.expectConfirmed(true)
		}
	}, "three")
}

func TestClockWaitsForSilentPeers(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.kill("fra-1", 0)
		w.reboot(12 * time.Hour)
		for _, want := range []bool{false, true} {
			if _, confirmed := w.nodes[w.box].node.Clock().Confirmed(); confirmed != want {
				w.t.Errorf("confirmed: %v, want %v", confirmed, want)
			}
			time.Sleep(3 * time.Minute)
		}
	}, "site")
}

func TestClockAheadKeepsRevocations(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		token := tokenFor(w.t, w.key, 30*time.Minute)
		for i, user := range []string{"mallory", "bob"} {
			w.reboot(time.Duration(i) * 8 * oneDay)
			_, err := w.first().Asked(w.t.Context(), pushBackend, admin.DisconnectUser.Query(admin.ConnectionsArgs{User: user}))
			ok(w.t, err)
		}
		w.setClock(w.box, 0)
		time.Sleep(afterScan)
		if list := w.first().Directory().Revocations("demo"); len(list) != 2 || list[1].Before > list[0].Until || w.signIn(token).GetError() == nil {
			w.t.Errorf("the revocations are %+v", list)
		}
	}, "single")
}

func TestClockInDoubtEndsASecretsGrace(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.reboot(3 * oneDay)
		old := w.guestResumeToken()
		w.expectResumes("the current secret", old, true)
		w.rotateSecret(2 * time.Minute)
		w.expectResumes("the replaced secret", old, false)
		time.Sleep(3 * time.Minute)
		if state := w.first().Directory().Secret(); state.Previous != "" {
			w.t.Errorf("the secret is not retired: %+v", state)
		}
	}, "single")
}

func TestClockDisputedByTheOnlySource(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		w.setClock("fra-1", 2*oneDay)
		w.nodes["fra-1"].node.Clock().ConfirmSystem()
		w.reboot(0)
		w.expectConfirmed(false)
	}, "site")
}
