package groupcalls_test

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/call/calltest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// accessDelay is how soon a loss of access must take effect.
const accessDelay = 2 * time.Second

func (w *world) moderate(owner *client.Client, room string, kind client.Kind, detail client.Detail) {
	w.T.Helper()
	simcluster.Say(w.T, owner, client.Message{Room: room, Kind: kind, Detail: &detail})
	time.Sleep(accessDelay)
}

// expectRevoked checks that a participant's credentials no longer work at the relay.
func (p *participant) expectRevoked() {
	p.w.T.Helper()
	media := calltest.New(p.w.T)
	defer media.Close()
	err := p.w.connectMedia(media, admin.GroupCallStatus{Relay: p.relay})
	if err == nil || !strings.HasPrefix(err.Error(), "TURN") {
		p.w.T.Errorf("%s can still allocate: %v", p.user, err)
	}
}

func TestMuteAndKick(t *testing.T) {
	inWorld(t, twoPoPs, func(t *testing.T, w *world) {
		owner := w.createRoom("team", "ann", "bob", "cy", "watcher")
		ann, bob, cy := w.join("ann", "team", 0), w.join("bob", "team", 1), w.join("cy", "team", 1)
		w.expectHearing(allHear, ann, bob, cy)

		w.moderate(owner, "team", client.KindMute, client.Detail{Subject: "cy", Until: time.Now().Add(5 * time.Second)})
		w.expectHearing("ann:bob bob:ann cy:ann,bob", ann, bob, cy)
		if !cy.status.Load().Silenced {
			t.Error("the muted user is not told")
		}
		time.Sleep(4 * time.Second)
		w.expectHearing(allHear, ann, bob, cy)

		w.moderate(owner, "team", client.KindKick, client.Detail{Subject: "cy"})
		w.expectHearing("ann:bob bob:ann cy:", ann, bob, cy)
		cy.expectLeft("removed")
		cy.expectRevoked()
		w.expectRefusal(cy.session.Load(), "team", wire.CodeNotFound)

		// The node has the roster for its participants, and must keep it from others.
		watcher, get := w.connect("watcher", 1), admin.GroupCallRequest{Action: "get"}
		wait := admin.GroupCallRequest{Action: "wait", Version: w.expectUsers(watcher, "team", "ann", "bob").Version}
		kick := client.Message{Room: "team", Kind: client.KindKick, Detail: &client.Detail{Subject: "watcher"}}
		simcluster.Say(t, owner, kick)
		bob.do("leave")
		if s, err := w.ask(watcher, "team", wait); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a kicked watcher gets %+v, %v", s, err)
		}
		w.join("bob", "team", 1)
		if s, err := w.ask(w.connect("stranger", 1), "team", get); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a stranger gets %+v, %v", s, err)
		}
	})
}

func (w *world) connectWithToken(token string, node int) *client.Client {
	useToken := func(cfg *client.Config) { cfg.Token = func(context.Context) (string, error) { return token, nil } }
	return w.closeAtEnd(w.DialWith(useToken, w.Key, "", node))
}

func TestEndsOfAccess(t *testing.T) {
	inWorld(t, twoPoPs, func(t *testing.T, w *world) {
		must := func(_ any, err error) { t.Helper(); ok(t, err) }
		change := func(c directory.Change) { ok(t, w.First().Change(t.Context(), rand.Text(), c)) }
		key := edge.Key{App: "demo", ID: "second", Secret: []byte(rand.Text() + rand.Text())}
		stored := directory.AppKey{App: "demo", Key: directory.Key{ID: key.ID, Secret: key.Secret}}
		change(directory.Change{PutKey: stored})
		desk := w.SignInDesk(1)
		signedIn := desk.Redeems(desk.Invitation(simcluster.InviteeID, ""))
		ann := w.join("ann", "lobby", 0)
		for _, c := range []struct {
			user    string
			session *client.Client
			end     func()
		}{
			{"suspended", nil, func() { w.SetSuspended("suspended", true) }},
			{"disconnected", nil, func() {
				must(admin.DisconnectUser.Call(t.Context(), w.backend, admin.ConnectionsArgs{User: "disconnected"}))
			}},
			{"erased", nil, func() { desk.Calls("200", "", "EraseUser", `{"user":"erased"}`) }},
			{simcluster.InviteeID, w.connectWithToken(signedIn.Token, 1), func() {
				desk.Calls("200", "", "EndSignIn", `{"user":"USER","id":"`+signedIn.ID()+`"}`)
			}},
			{"key-deleted", w.closeAtEnd(w.DialOf(key, "key-deleted", 1)), func() {
				change(directory.Change{DeleteKey: directory.AppKey{App: "demo", Key: directory.Key{ID: key.ID}}})
			}},
			{"app-deleted", nil, func() {
				operator := simcluster.Operating{World: w.World}
				must(admin.DeleteApp.Call(t.Context(), operator, admin.DeleteAppArgs{ID: "1", App: "demo"}))
			}},
		} {
			if c.session == nil {
				c.session = w.connect(c.user, 1)
			}
			p := w.joinWith(c.session, c.user, "lobby")
			_ = c.session.Close() // the media outlasts the session, but not its access
			w.expectHearing("ann:"+c.user+" "+c.user+":ann", ann, p)
			c.end()
			time.Sleep(accessDelay)
			w.expectHearing("ann: "+c.user+":", ann, p)
			p.expectRevoked()
		}
	})
}

func TestReadOnlyToken(t *testing.T) {
	inWorld(t, oneNode, func(t *testing.T, w *world) {
		w.join("ann", "lobby", 0)
		rooms := map[string][]string{"lobby": {"read"}}
		token, err := edge.Mint(w.Key, edge.Claims{User: "bob", Expires: time.Now().Add(time.Hour), Rooms: rooms})
		ok(t, err)
		bob := w.connectWithToken(token, 0)
		w.expectUsers(bob, "lobby", "ann")
		w.expectRefusal(bob, "lobby", wire.CodeForbidden)
	})
}

func TestRoomsWithoutCalls(t *testing.T) {
	inWorld(t, twoPoPs, func(t *testing.T, w *world) {
		owner := w.createRoom("doomed", "ann", "bob")
		w.set("e2ee=yes")
		simcluster.Say(t, owner, client.Message{
			Room: "secret", Kind: client.KindCreate, Access: client.AccessGroup, Detail: &client.Detail{Encrypted: true},
		})
		w.expectRefusal(owner, "secret", wire.CodeEncrypted)

		for _, c := range []struct {
			room, code string
			end        func()
		}{
			{"doomed", wire.CodeNotFound, func() {
				simcluster.Say(t, owner, client.Message{Room: "doomed", Kind: client.KindDelete})
			}},
			{"lobby", wire.CodeForbidden, func() { w.set("calls=no") }},
		} {
			ann, bob := w.join("ann", c.room, 0), w.join("bob", c.room, 1)
			w.expectHearing("ann:bob bob:ann", ann, bob)
			c.end()
			time.Sleep(accessDelay)
			w.expectHearing("ann: bob:", ann, bob)
			ann.expectLeft("ended")
			bob.expectLeft("ended")
			w.expectRefusal(bob.session.Load(), c.room, c.code)
		}
	})
}

func TestListeningCountsAgainstQuota(t *testing.T) {
	inWorld(t, oneNode, func(t *testing.T, w *world) {
		w.set("turn_urls=turns:turn.test:443")
		w.set("turn_secret=north-wind")
		w.set("user_call_bytes=1000000") // a user's bytes count only under a limit
		ann, bob, listener := w.join("ann", "lobby", 0), w.join("bob", "lobby", 0), w.join("cy", "lobby", 0)
		if listener.relay.Node != "fra-1" {
			t.Errorf("the relay is %+v", listener.relay)
		}
		ann.Speak(calltest.Loud)
		time.Sleep(5 * time.Second) // about 25 kB
		ann.Speak(0)
		time.Sleep(12 * time.Second) // the relay's next report
		if used := w.UsageOf("fra-1", "demo").CallBytes; used < 3*20_000 {
			t.Errorf("a speaker and two listeners have used %d bytes", used)
		}
		listener.expectLeft("")
		w.set("user_call_bytes=20000")
		listener.expectLeft("quota")
		w.expectHearing("ann: bob: cy:", ann, bob, listener)
		err := w.expectRefusal(listener.session.Load(), "lobby", wire.CodeTooMany)
		if err.Quota != admin.QuotaUserCallBytes {
			t.Errorf("the refusal is %+v", err)
		}
		w.join("dee", "lobby", 0)
	})
}

func TestResidency(t *testing.T) {
	inWorld(t, threePoPs, func(t *testing.T, w *world) {
		stays, leaves := w.join("cy", "eu/older", 0), w.join("dee", "eu/older", 1)
		w.expectHearing("cy:dee dee:cy", stays, leaves)
		w.Add("fra", "forbid=iad", "survive=none")
		ok(t, w.Put("eu/*", "fra", "forbid=iad", "survive=none"))
		time.Sleep(10 * time.Second)
		ann := w.join("ann", "eu/lobby", 0)
		abroad := w.connect("bob", 1)
		err := w.expectRefusal(abroad, "eu/lobby", wire.CodeRegion)
		if !slices.Equal(err.Regions, []string{"fra", "lhr"}) {
			t.Errorf("the user is directed to %v", err.Regions)
		}
		w.expectHearing("ann:bob bob:ann", ann, w.join("bob", "eu/lobby", 2))

		// The rule has moved the older room, which restricts its call too.
		time.Sleep(accessDelay)
		w.expectHearing("cy: dee:", stays, leaves)
		stays.expectLeft("")
		leaves.expectLeft("lost")
		w.expectNothingLeft("iad-1")
	})
}
