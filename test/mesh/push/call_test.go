package push_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/turn/v5"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func inCallWorld(t *testing.T, regions []string, test func(*testing.T, *simcluster.PushWorld)) {
	simcluster.InPushWorld(t, regions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		enableCalls(w.World)
		test(t, w)
	})
}

// callPair connects two users, to the first and to the last node.
func callPair(w *simcluster.PushWorld, user, other string) (from, to *callDevice) {
	return newCallDevice(w.World, w.DialForTest(user, 0), user, other), newCallDevice(w.World, w.DialForTest(other, len(w.Peers)-1), user, other)
}

func (d *callDevice) another() *callDevice {
	return &callDevice{World: d.World, session: d.session, room: d.room, id: rand.Text()}
}

func TestCallRaces(t *testing.T) {
	inCallWorld(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.PushWorld) {
		alice, bob := callPair(w, simcluster.InviteeID, simcluster.TrollID)
		var both sync.WaitGroup
		var got [2]admin.CallStatus
		race := func(r admin.CallRequest, devices ...*callDevice) {
			for i, d := range devices {
				both.Go(func() { got[i], _ = d.try(r) })
			}
			both.Wait()
		}
		bob.session = w.DialForTest(simcluster.TrollID, 0) // so that both requests arrive together
		race(admin.CallRequest{Action: "start"}, alice, bob)
		if got[0].Call.Seq != 1 || got[1].Call.Seq != 1 || got[0].Side == got[1].Side {
			t.Fatalf("two starts gave %+v", got)
		}
		alice.do("start", 0, "active "+got[0].Side)
		_, err := alice.another().try(admin.CallRequest{Action: "start"})
		w.ExpectCode("a second call", err, wire.CodeConflict)
		bob.do("end", 1, "ended "+got[1].Side)
		bob.do("get", 0, "")

		alice = alice.another()
		seq := alice.do("start", 0, "ringing caller").Call.Seq
		alice.another().do("answer", seq, "ringing")
		race(admin.CallRequest{Action: "answer", Seq: seq}, bob.another(), bob.another())
		if got[0].Side+got[1].Side != "callee" || got[0].Call != got[1].Call {
			t.Errorf("two answers gave %+v", got)
		}
		if late := bob.another().do("end", seq, "active"); late.Relays != nil {
			t.Errorf("another device got %+v", late)
		}
		alice.do("end", seq, "ended caller")
		bob.do("end", alice.another().do("start", 0, "ringing caller").Call.Seq, "declined")
	})
}

func TestCallRefusals(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		alice, _ := callPair(w, "alice", "bob")
		own := simcluster.Say(t, alice.session, client.Message{Room: alice.room, Type: "call", Content: "the app's own type"})
		edit := client.Message{Room: alice.room, Kind: client.KindEdit, Content: "edited", Detail: &client.Detail{Target: own}}
		simcluster.Say(t, alice.session, edit)
		edit.Detail = &client.Detail{Target: alice.do("start", 0, "ringing caller").Call.Seq}
		_, err := alice.session.Publish(t.Context(), edit)
		w.ExpectCode("an edit of a call", err, wire.CodeForbidden)
		if (room.Command{ID: room.ID{App: "demo", Room: alice.room}, User: "alice", ClientMsgID: "1", Kind: room.Message, Detail: &room.Detail{Key: room.CallStarted}}).Validate() == nil {
			t.Error("a client may send a call's message")
		}
		for r, code := range map[admin.CallRequest]string{
			{Action: "dial"}: wire.CodeBadRequest, {Action: "wait"}: wire.CodeBadRequest, {Action: "start", Device: "a/b"}: wire.CodeBadRequest,
			{Action: "answer", Seq: own}: wire.CodeNotFound, {Action: "start", Signal: strings.Repeat("x", 25<<10)}: wire.CodeTooLarge,
		} {
			_, err := alice.try(r)
			w.ExpectCode(r.Action, err, code)
		}
		for _, e := range w.Events(alice.session, alice.room) {
			if strings.Contains(fmt.Sprintf("%+v", e), alice.id) {
				t.Error("other devices can read the ID of the device in the call")
			}
		}
		start := func(other string) error {
			_, err := newCallDevice(w.World, alice.session, "alice", other).try(admin.CallRequest{Action: "start"})
			return err
		}
		w.ExpectCode("a call to oneself", start("alice"), wire.CodeBadRequest)
		_, err = admin.Block.Call(t.Context(), w.Connect("carol"), admin.BlockArgs{Other: "alice"})
		ok(t, err)
		w.ExpectCode("a blocked caller", start("carol"), wire.CodeForbidden)
		w.SetProfileSetting("calls=no")
		w.ExpectCode("calls turned off", start("dave"), wire.CodeForbidden)
	})
}

func TestCallPassesPreSendHook(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) {
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				verdict := `{"action":"rewrite","content":"rewritten"}`
				if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "carol") {
					verdict = `{"action":"reject"}`
				}
				return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(verdict))}, nil
			})
		}
	}, func(t *testing.T, w *simcluster.PushWorld) {
		enableCalls(w.World)
		w.PutHook("1", directory.Hook{Name: "check", Kind: directory.BeforeSend, URL: "https://hooks.test/", WithinMs: 2000, Secrets: [][]byte{[]byte(rand.Text() + rand.Text())}})
		time.Sleep(time.Minute)
		alice, _ := callPair(w, "alice", "bob")
		alice.do("start", 0, "ringing caller")
		if got := w.Events(alice.session, alice.room); len(got) != 1 || got[0].Content != "Voice call" {
			t.Errorf("the room has %+v", got)
		}
		_, err := newCallDevice(w.World, alice.session, "alice", "carol").try(admin.CallRequest{Action: "start"})
		w.ExpectCode("a refused call", err, wire.CodeRejected)
	})
}

func TestCallUserLimits(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) {
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport, n.Config.Limits = w.Providers, "production" }
	}, func(t *testing.T, w *simcluster.PushWorld) {
		enableCalls(w.World)
		for user, limit := range map[string]int{"stays": 4, "hangs-up": 20} {
			c := w.Connect(user)
			for i := range limit {
				d := newCallDevice(w.World, c, user, fmt.Sprint("user", i))
				if d.do("start", 0, "ringing caller"); user == "hangs-up" {
					d.do("end", 0, "missed caller")
				}
				time.Sleep(time.Second)
			}
			_, err := newCallDevice(w.World, c, user, "last").try(admin.CallRequest{Action: "start"})
			w.ExpectCode(user, err, wire.CodeTooMany)
		}
	})
}

func TestCallSurvivesDrain(t *testing.T) {
	inCallWorld(t, []string{"fra", "iad", "sin"}, func(t *testing.T, w *simcluster.PushWorld) {
		alice, bob := callPair(w, "alice", "bob")
		media := connectCall(alice, bob)
		_, err := w.Asked("iad-1", "node.drain", "fra-1", "window=5s")
		ok(t, err)
		media.expectFlow("as the drain begins", true)
		time.Sleep(10 * time.Second)
		_ = alice.session.Close()
		again := alice.another()
		again.id, again.session = alice.id, w.DialForTest("alice", 1)
		again.follow(alice.seq)
		time.Sleep(40 * time.Second)
		if node := openMedia(again, bob).relays[0].Node; node != "iad-1" {
			t.Errorf("the relay is %s", node)
		}
	})
}

func TestCallRefusesInvalidRelaysOfSite(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		enableCalls(w.HomesWorld.World)
		w.SignInAt(simcluster.ViaBox, "pia")
		w.AwaitHome("pia", "plant")
		box := w.Peers[simcluster.ViaBox].ID
		for name, r := range map[string]admin.CallRelay{
			"valid": {Node: box}, "another node": {Node: "fra-1"}, "external": {},
			"many URLs": {Node: box, URLs: make([]string, 5)}, "long": {Node: box, Username: strings.Repeat("x", 2049)},
		} {
			args := peerop.SyncCallArgs{App: "demo", Room: client.DirectRoom("kai", "pia"), User: "pia", Request: admin.CallRequest{Action: "get"}, Relay: []admin.CallRelay{{Node: box}, r}}
			answer, err := w.Nodes[box].Node.AskPeer(t.Context(), "fra-1", simcluster.QueryFrame(peerop.SyncCall.Query(args)), false)
			if got := fmt.Sprint(answer, err); strings.Contains(got, "invalid relay") == (name == "valid") {
				t.Errorf("%s: %s", name, got)
			}
		}
	})
}

func TestCallEndsWithItsAuthority(t *testing.T) {
	inCallWorld(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.PushWorld) {
		must := func(_ any, err error) { t.Helper(); ok(t, err) }
		change := func(c directory.Change) { ok(t, w.First().Change(t.Context(), rand.Text(), c)) }
		key := edge.Key{App: "demo", ID: "second", Secret: []byte(rand.Text() + rand.Text())}
		change(directory.Change{PutKey: directory.AppKey{App: "demo", Key: directory.Key{ID: key.ID, Secret: key.Secret}}})
		desk := w.SignInDesk(1)
		signedIn := desk.Redeems(desk.Invitation(simcluster.InviteeID, ""))
		var from, to *callDevice
		for _, c := range []struct {
			callee string
			end    func()
		}{
			{"blocks", func() { must(admin.Block.Call(t.Context(), to.session, admin.BlockArgs{Other: "alice"})) }},
			{"suspended", func() { w.SetSuspended("suspended", true) }},
			{"disconnected", func() {
				must(admin.DisconnectUser.Call(t.Context(), w.Server, admin.ConnectionsArgs{User: "disconnected"}))
			}},
			{"erased", func() { desk.Calls("200", "", "EraseUser", `{"user":"erased"}`) }},
			{simcluster.InviteeID, func() { desk.Calls("200", "", "EndSignIn", `{"user":"USER","id":"`+signedIn.ID()+`"}`) }},
			{"message-deleted", func() {
				simcluster.Say(t, from.session, client.Message{Room: from.room, Kind: client.KindRecall, Detail: &client.Detail{Target: from.seq}})
			}},
			{"silent", func() { _ = to.session.Close(); time.Sleep(30 * time.Second) }},
			{"key-deleted", func() {
				_ = to.session.Close() // leaving first must not help
				change(directory.Change{DeleteKey: directory.AppKey{App: "demo", Key: directory.Key{ID: key.ID}}})
			}},
			{"app-deleted", func() {
				must(admin.DeleteApp.Call(t.Context(), simcluster.Operating{World: w.World}, admin.DeleteAppArgs{ID: "1", App: "demo"}))
			}},
		} {
			from, to = callPair(w, "alice", c.callee)
			if c.callee == "key-deleted" || c.callee == simcluster.InviteeID {
				to.session = w.DialWith(func(cfg *client.Config) {
					if c.callee == simcluster.InviteeID {
						cfg.Token = func(context.Context) (string, error) { return signedIn.Token, nil }
					}
				}, key, c.callee, 1)
				w.Clients = append(w.Clients, to.session)
			}
			media := connectCall(from, to)
			c.end()
			media.expectStop(c.callee)
			if state := from.status.Load().Call.State; state != "ended" && c.callee != "app-deleted" {
				t.Errorf("%s: the caller sees the state %s", c.callee, state)
			}
		}
	})
}

func TestCallSurvivesMoveAndCrash(t *testing.T) {
	inCallWorld(t, []string{"fra", "iad", "sin"}, func(t *testing.T, w *simcluster.PushWorld) {
		alice, bob := callPair(w, "alice", "bob")
		media, other := connectCall(alice, bob), connectCall(callPair(w, "alice", "carol"))
		other.ends[0] = media.ends[0]
		other.expectFlow("between two calls", false)
		w.MoveDemoRoom(alice.room, "iad")
		w.MoveDemoRoom(alice.room, "fra")
		time.Sleep(40 * time.Second)
		media.expectFlow("after a move", true)
		used, err := simcluster.PushCall(w, simcluster.PushBackend, admin.Usage, admin.UsageArgs{Since: time.Now().UTC().Format(time.DateOnly)})
		if ok(t, err); used[0].CallBytes == 0 {
			t.Error("the media does not count as usage")
		}
		w.Kill("fra-1", 0)          // the relay, and the room's leader
		time.Sleep(5 * time.Second) // until the device gives up on its request
		again := alice.another()
		again.id, again.session = alice.id, w.DialForTest("alice", 1)
		again.follow(alice.seq)
		time.Sleep(4500 * time.Millisecond)
		openMedia(again, bob)
	})
}

func TestCallEndsAfterRestore(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		alice, bob := callPair(w, "alice", "bob")
		bob.do("answer", alice.do("start", 0, "ringing caller").Call.Seq, "active callee")
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second)
		_, err = archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{})
		ok(t, err)
		time.Sleep(45 * time.Second)
		if got := w.First().ContentsOf(t, room.ID{App: "demo", Room: alice.room}); !slices.Contains(got, "Voice call, 0:00") {
			t.Errorf("the room has %q", got)
		}
	})
}

func TestCallWithExternalRelay(t *testing.T) {
	var logs simcluster.SyncBuffer
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.Log = slog.NewTextHandler(&logs, nil) }, func(t *testing.T, w *simcluster.PushWorld) {
		enableCalls(w.World)
		_, err := w.First().Operate(t.Context(), "apps.set", "1", "demo", "turn_urls=https://turn.test")
		w.ExpectCode("an invalid URL", err, wire.CodeBadRequest)
		for _, typo := range []string{"turn-secret=north-wind", "trun_secert=a north-wind", "turn_secret:north-wind", "north-wind=="} {
			_, err := w.First().Operate(t.Context(), "apps.set", rand.Text(), "demo", typo)
			if got := fmt.Sprint(err, logs.Take()); err == nil || strings.Contains(got, "north-wind") || !strings.Contains(got, "audit: apps.set") {
				t.Errorf("%s gives %s", typo, got)
			}
		}
		shown, err := w.First().Operate(t.Context(), "apps.set", "2", "demo", "turn_urls=turns:turn.test:443", "turn_secret=north-wind")
		if ok(t, err); strings.Contains(string(shown)+logs.Take(), "north-wind") {
			t.Error("the secret is shown or logged")
		}
		alice, bob := callPair(w, "alice", "bob")
		r := bob.do("answer", alice.do("start", 0, "ringing caller").Call.Seq, "active callee").Relays[0]
		if _, key, valid := turn.LongTermTURNRESTAuthHandler("north-wind", nil)(&turn.RequestAttributes{Username: r.Username}); !valid ||
			!slices.Equal(key, turn.GenerateAuthKey(r.Username, "", r.Credential)) || r.URLs[0] != "turns:turn.test:443" {
			t.Errorf("a TURN server would refuse %+v", r)
		}
	})
}

func TestCallAtSite(t *testing.T) {
	test := func(w *simcluster.HomesWorld, atSite func(user string) *client.Client) {
		enableCalls(w.World)
		kai, pia, ole := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), atSite("pia"), atSite("ole")
		w.AwaitHome("pia", "plant")
		w.AwaitHome("ole", "plant")
		inCloud, onBoard := newCallDevice(w.World, kai, "kai", "pia"), newCallDevice(w.World, pia, "kai", "pia")
		media := connectCall(onBoard, inCloud)
		inCloud.do("end", inCloud.seq, "ended callee")
		media.expectStop("across the uplink")
		if strings.HasSuffix(w.T.Name(), "inboxes") { // with such homes, a conversation starts in the cloud
			w.Say(pia, client.DirectRoom("pia", "ole"), "hello")
			w.ExpectIn("plant", client.DirectRoom("pia", "ole"))
			time.Sleep(5 * time.Second)
		}
		w.CutSite("plant")
		time.Sleep(time.Minute)
		connectCall(newCallDevice(w.World, pia, "pia", "ole"), newCallDevice(w.World, ole, "pia", "ole"))
		for _, d := range []*callDevice{inCloud, onBoard} {
			w.ExpectSiteOffline("a call across the cut", func(context.Context) error {
				_, err := d.another().try(admin.CallRequest{Action: "start"})
				return err
			})
		}
		w.Net.Heal()
		time.Sleep(20 * time.Second)
		inCloud.do("get", 0, "")
	}
	t.Run("ordinary", func(t *testing.T) {
		simcluster.WithHomesWorld(t, nil, func(_ *testing.T, w *simcluster.HomesWorld) {
			test(w, func(user string) *client.Client {
				return w.SignIn(simcluster.ViaBox, edge.Claims{User: user, Home: "plant"})
			})
		})
	})
	t.Run("limited", func(t *testing.T) {
		simcluster.WithLimitedSite(t, func(_ *testing.T, w *simcluster.LimitedWorld) {
			test(w.HomesWorld, func(user string) *client.Client { return w.SignInAt(simcluster.ViaBox, user) })
			w.ExpectNoRefusals()
		})
	})
}
