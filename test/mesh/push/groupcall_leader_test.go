package push_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// A callReporter stands in for the participants of one node, and so tests the leader without media.
type callReporter struct {
	*simcluster.PushWorld
	node    string
	id      room.ID
	devices []peerop.GroupCallDevice
	roster  peerop.GroupCallRoster
}

func newCallReporter(w *simcluster.PushWorld, node, name string) *callReporter {
	return &callReporter{PushWorld: w, node: node, id: room.ID{App: "demo", Room: name}}
}

// report sends the devices until the leader answers, and returns the roster and the refusals as text.
func (r *callReporter) report(version string, readers ...string) string {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(r.T.Context(), 20*time.Second)
	defer cancel()
	for {
		err := r.ask(ctx, peerop.GroupCallReport{
			Serial: uint64(time.Now().UnixNano()), Version: version, Devices: r.devices, Readers: readers,
		})
		if err == nil {
			break
		}
		if ctx.Err() != nil {
			r.T.Fatalf("%s gets no roster: %v", r.node, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
	var words []string
	for _, m := range r.roster.Members {
		words = append(words, m.User+map[bool]string{true: ":silenced"}[m.Silenced])
	}
	slices.Sort(words)
	for _, refusal := range r.roster.Refused {
		words = append(words, refusal.Error.Code+":"+refusal.Left)
		r.devices = slices.DeleteFunc(r.devices, func(d peerop.GroupCallDevice) bool { return d.ID == refusal.ID })
	}
	for i := range r.devices {
		r.devices[i].Seq = r.roster.Call.Seq
	}
	return strings.Join(words, " ")
}

func (r *callReporter) ask(ctx context.Context, report peerop.GroupCallReport) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	parts := r.Nodes[r.node].Node.Parts
	loc, err := parts.Router.Find(ctx, r.id)
	if err != nil {
		return err
	}
	args := peerop.SyncGroupCallArgs{App: r.id.App, Room: r.id.Room, Report: report}
	r.roster, err = query.CallLeader(ctx, parts.Registry, loc.Group, peerop.SyncGroupCall, args)
	return err
}

func (r *callReporter) join(user, want string) {
	r.T.Helper()
	r.Next++
	r.devices = append(r.devices, peerop.GroupCallDevice{
		GroupCallParticipant: admin.GroupCallParticipant{ID: uint32(r.Next), User: user},
	})
	if got := r.report(""); got != want {
		r.T.Errorf("%s joins in %s: got %q, want %q", user, r.id.Room, got, want)
	}
}

// expectChange checks that a poll ends with a new roster within half a second.
func (r *callReporter) expectChange(what, want string) {
	r.T.Helper()
	began := time.Now()
	if got := r.report(r.roster.Version); got != want || time.Since(began) > time.Second/2 {
		r.T.Errorf("%s in %s: got %q after %v, want %q", what, r.id.Room, got, time.Since(began), want)
	}
}

func (r *callReporter) leave() {
	r.devices = nil
	r.report("")
	time.Sleep(time.Second)
}

func (r *callReporter) expectText(want string) {
	r.T.Helper()
	if got := r.First().ContentsOf(r.T, r.id); len(got) == 0 || !strings.HasPrefix(got[len(got)-1], want) {
		r.T.Errorf("%s has %q, want %q last", r.id.Room, got, want)
	}
}

// callRoom creates a room whose owner is ann.
func callRoom(w *simcluster.PushWorld, name string, access client.Access, members ...string) {
	w.As("ann", client.Message{Room: name, Kind: client.KindCreate, Access: access})
	for _, user := range members {
		if access == client.AccessGroup {
			w.As("ann", client.Message{Room: name, Kind: client.KindInvite, Detail: &client.Detail{Subject: user}})
		}
		w.As(user, client.Message{Room: name, Kind: client.KindJoin})
	}
}

func setInRoom(w *simcluster.PushWorld, name, key, value string) {
	w.As("ann", client.Message{Room: name, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}})
}

func TestGroupCallLeaderEnforcesRoom(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		moderate := func(kind client.Kind, until time.Time) func(name, user string) {
			return func(name, user string) {
				w.As("ann", client.Message{Room: name, Kind: kind, Detail: &client.Detail{Subject: user, Until: until}})
			}
		}
		set := func(key, value string) func(name, user string) {
			return func(name, _ string) {
				setInRoom(w, name, key, value)
			}
		}
		const removed, barred = "ann forbidden:removed", "forbidden:ended forbidden:ended"
		for _, c := range []struct {
			user         string
			change       func(name, user string)
			want, rejoin string
		}{
			{"kicked", moderate(client.KindKick, time.Time{}), removed, removed},
			{"banned", moderate(client.KindBan, time.Time{}), removed, removed},
			{"muted", moderate(client.KindMute, time.Now().Add(time.Hour)), "ann muted:silenced", ""},
			{"reader", set("needs.message", "moderator"), "ann reader:silenced", ""},
			{"leaver", func(name, user string) {
				w.As(user, client.Message{Room: name, Kind: client.KindLeave})
			}, removed, removed},
			{"suspended", func(_, user string) { w.SetSuspended(user, true) }, removed, removed},
			{"external", func(_, user string) {
				change := admin.ExternalChange{External: new(true)}
				args := admin.SetExternalUserArgs{App: "demo", User: user, Change: change}
				simcluster.OperateFirst(w.World, admin.SetExternalUser, args)
			}, "ann not_found:removed", "ann not_found:removed"},
			{"archived", set(room.SettingArchived, room.ArchivedValue), barred, "forbidden:ended"},
			{"deleted", func(name, _ string) {
				w.As("ann", client.Message{Room: name, Kind: client.KindDelete})
			}, "not_found:ended not_found:ended", "not_found:ended"},
			{"recalled", func(name, _ string) {
				w.As("ann", client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: 3}})
			}, "conflict:ended conflict:ended", "recalled"},
			{"turned-off", func(string, string) {
				w.SetProfileSetting("calls=no")
			}, barred, "forbidden:ended"},
		} {
			name := "room-" + c.user
			callRoom(w, name, client.AccessMembers, c.user)
			r := newCallReporter(w, "iad-1", name)
			r.join(c.user, c.user)
			r.join("ann", "ann "+c.user)
			c.change(name, c.user)
			r.expectChange("the change", c.want)
			if c.rejoin != "" {
				r.join(c.user, c.rejoin)
			}
			if r.leave(); c.user != "deleted" { // the end is stored in the name of the user, who has started the call
				r.expectText("Group call, 0:0")
			}
		}
	})
}

func TestGroupCallLeaderAdmits(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		callRoom(w, "secret", client.AccessGroup, "bob")
		secret := newCallReporter(w, "iad-1", "secret")
		secret.join("eve", "not_found:removed")
		secret.join("bob", "bob")
		secret.join("eve", "bob not_found:removed")
		if secret.report("", "ann", "eve"); !slices.Equal(secret.roster.Denied, []string{"eve"}) {
			t.Errorf("the denied readers are %q", secret.roster.Denied)
		}
		outsider := peerop.GroupCallDevice{GroupCallParticipant: admin.GroupCallParticipant{ID: 999, User: "eve"}}
		ok(t, secret.ask(t.Context(), peerop.GroupCallReport{Serial: 1, Devices: []peerop.GroupCallDevice{outsider}}))
		if len(secret.roster.Refused) != 1 {
			t.Errorf("an outsider in an overtaken report gets the refusals %v", secret.roster.Refused)
		}

		callRoom(w, "news", client.AccessChannel, "bob")
		news := newCallReporter(w, "iad-1", "news")
		news.join("bob", "forbidden:ended") // a listener cannot start a call
		news.join("ann", "ann")
		news.join("bob", "ann bob:silenced")

		callRoom(w, "slow", client.AccessMembers, "bob")
		setInRoom(w, "slow", "slow_s", "60")
		simcluster.Say(t, w.Connect("bob"), client.Message{Room: "slow", Content: "hello"})
		newCallReporter(w, "iad-1", "slow").join("bob", "rate_limited:ended")

		w.SetProfileSetting("reserved_rooms=order-*")
		newCallReporter(w, "iad-1", "order-1").join("bob", "not_found:removed") // as for a private room

		direct := newCallReporter(w, "iad-1", client.DirectRoom("ann", "bob"))
		direct.join("ann", "ann")
		direct.join("eve", "ann not_found:removed")
		direct.join("bob", "ann bob")
		oneToOne, _ := callPair(w, "ann", "bob")
		oneToOne.do("get", 0, "")
		_, err := admin.Block.Call(t.Context(), w.Connect("bob"), admin.BlockArgs{Other: "ann"})
		ok(t, err)
		direct.expectChange("a block", "forbidden:ended forbidden:ended")
		direct.leave()
		direct.expectText("Group call, 0:0")
	})
}

func TestGroupCallEndsDespitePreSendHook(t *testing.T) {
	backend := roundTripper(func(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF })
	prepare := func(w *simcluster.PushWorld) { w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = backend } }
	simcluster.InPushWorld(t, simcluster.OnePushNode, prepare, func(t *testing.T, w *simcluster.PushWorld) {
		enableCalls(w.World)
		r := newCallReporter(w, "iad-1", "lobby")
		r.join("ann", "ann")
		w.PutHook("1", directory.Hook{
			Name: "judge", Kind: directory.BeforeSend, URL: "https://crm.test/ask", Secrets: [][]byte{w.Key.Secret},
			WithinMs: 500, Closed: true,
		})
		r.leave()
		r.expectText("Group call, 0:00")
		r.join("ann", "hook_away:ended")
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestGroupCallAlertsWithoutRinging(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", "webpush")
		r := newCallReporter(w, "iad-1", client.DirectRoom("ann", "bob"))
		r.join("ann", "ann")
		w.Expect("the start", 4*time.Second, phone, "ann: Group call (1)")
		r.leave()
		w.Expect("the end", 2*time.Minute, phone)
		if got := w.Providers.Received(phone); len(got) == 0 || got[0].Call != "" {
			t.Errorf("the notifications are %+v", got)
		}
	})
}

func TestGroupCallInConversationLists(t *testing.T) {
	inCallWorld(t, simcluster.SixPushNodes, func(t *testing.T, w *simcluster.PushWorld) {
		callRoom(w, "team", client.AccessGroup, "bob")
		var mu sync.Mutex
		live := make([]uint64, len(w.Peers)) // some of these nodes have no replica of the room
		var sessions []*client.Client
		for i := range w.Peers {
			sessions = append(sessions, w.DialForTest("bob", i))
			follow, err := sessions[i].Follow(t.Context(), client.InboxRoom("bob"), 0,
				client.WithConversations(nil, func(changed []client.Conversation) {
					mu.Lock()
					defer mu.Unlock()
					live[i] = changed[len(changed)-1].GroupCall
				}))
			ok(t, err)
			defer follow.Close()
		}
		r := newCallReporter(w, "iad-1", "team")
		expect := func(when string, want uint64) {
			t.Helper()
			time.Sleep(time.Second)
			for i, session := range sessions {
				page, _, err := session.Conversations(t.Context(), 0)
				ok(t, err)
				mu.Lock()
				if len(page) != 1 || page[0].GroupCall != want || live[i] != want {
					t.Errorf("%s: node %d lists %+v, and live %d, want %d", when, i, page, live[i], want)
				}
				mu.Unlock()
			}
		}
		w.As("ann", client.Message{Room: "team", Content: "before"})
		expect("before the call", 0)
		r.join("ann", "ann")
		expect("after its start", 5)
		w.As("ann", client.Message{Room: "team", Content: "during"})
		expect("after a message", 5)
		r.leave()
		expect("after its end", 0)
	})
}

func TestGroupCallRosterSurvivesMoveAndCrash(t *testing.T) {
	inCallWorld(t, []string{"fra", "iad", "sin"}, func(t *testing.T, w *simcluster.PushWorld) {
		callRoom(w, "team", client.AccessMembers, "bob")
		w.MoveDemoRoom("team", "iad")
		ann, bob := newCallReporter(w, "iad-1", "team"), newCallReporter(w, "sin-1", "team")
		ann.join("ann", "ann")
		bob.join("bob", "ann bob")
		seq := bob.roster.Call.Seq
		expectBoth := func(when string) {
			t.Helper()
			var polls sync.WaitGroup
			for _, r := range []*callReporter{ann, bob} {
				polls.Go(func() {
					for end := time.Now().Add(25 * time.Second); time.Now().Before(end); {
						r.report(r.roster.Version)
					}
					if got := r.report(""); got != "ann bob" || r.roster.Call.Seq != seq {
						t.Errorf("%s: %s has %q in call %d, want call %d", when, r.node, got, r.roster.Call.Seq, seq)
					}
				})
			}
			polls.Wait()
		}
		var move sync.WaitGroup
		move.Go(func() { w.MoveDemoRoom("team", "fra") })
		expectBoth("after a move")
		move.Wait()
		w.Kill("fra-1", 0)
		expectBoth("after the leader's crash")
		for end := time.Now().Add(6 * time.Second); time.Now().Before(end); {
			ann.report(ann.roster.Version)
		}
		if got := ann.report(""); got != "ann" {
			t.Errorf("with a silent node the call has %q", got)
		}
	})
}
