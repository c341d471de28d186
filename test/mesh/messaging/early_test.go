package messaging_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// order is a room of neighbors in Singapore, whose other voters are on other continents.
const order = "~sin/order"

// earlyWorld is a cluster in which the app's backend is connected to the leader of a private room.
type earlyWorld struct {
	*simcluster.World
	room   string
	server *client.Client
	ctx    context.Context // of the readers
	cancel context.CancelFunc
}

// inEarlyWorld runs a test on a node for each region. prepare, if set, runs before they start.
func inEarlyWorld(t *testing.T, regions []string, prepare func(*simcluster.World), test func(*earlyWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &earlyWorld{World: simcluster.NewWorld(t, regions...)}
		if prepare != nil {
			prepare(w.World)
		}
		w.StartAll()
		defer w.StopAll()
		w.connect(len(regions) - 1)
		defer w.hangUp()
		test(w)
	})
}

func (w *earlyWorld) connect(node int) {
	w.ctx, w.cancel = context.WithCancel(w.T.Context())
	w.server = w.Dial(simcluster.StewardName, node)
}

func (w *earlyWorld) hangUp() {
	w.cancel()
	simcluster.CloseAll(w.server)
}

// create makes a private room the one of the test, and returns its leader once that is in a region.
func (w *earlyWorld) create(room, region string, members ...string) (leader string) {
	w.room = room
	simcluster.CreateGroup(w.T, w.server, w.server, room, members...)
	return w.awaitLeaderIn(region)
}

// awaitLeaderIn returns the room's leader once that is in a region, and has had time to get its lease.
func (w *earlyWorld) awaitLeaderIn(region string) string {
	w.T.Helper()
	for range 120 {
		for _, p := range w.Peers {
			if p.Region != region || w.Nodes[p.ID] == nil {
				continue
			}
			for _, leader := range w.Nodes[p.ID].Node.Holds("demo", w.room) {
				if leader == p.ID {
					time.Sleep(5 * time.Second)
					return leader
				}
			}
		}
		time.Sleep(time.Second)
	}
	w.T.Fatalf("%s has no leader in %s", w.room, region)
	return ""
}

// read subscribes a user at a node, with or without early copies.
func (w *earlyWorld) read(node, user string, early bool) *frameReader {
	r := readFrames(w.ctx, w.Nodes[node].Node, user, &wire.Follow{Room: w.room, FromHead: true, Early: early})
	time.Sleep(time.Second)
	return r
}

// send sends messages to the room without a pause, and waits until the readers have the outcome.
func (w *earlyWorld) send(messages ...client.Message) {
	for _, m := range messages {
		m.Room = w.room
		w.server.Send(w.ctx, m, func(client.Ack, error) {})
	}
	time.Sleep(time.Second)
}

func (w *earlyWorld) set(setting string) {
	args := admin.SetAppArgs{ID: rand.Text(), App: "demo", Settings: []string{setting}}
	simcluster.OperateFirst(w.World, admin.SetApp, args)
	time.Sleep(2 * time.Second)
}

// textBy returns a message whose text is its ID.
func textBy(user, id string) client.Message { return client.Message{ActAs: user, ID: id, Content: id} }

func moderation(kind client.Kind, user string) client.Message {
	return client.Message{Kind: kind, Detail: &client.Detail{Subject: user}}
}

func slowMode(seconds string) client.Message {
	return client.Message{Kind: client.KindSet, Content: seconds, Detail: &client.Detail{Key: "slow_s"}}
}

var threeContinents = []string{"fra", "iad", "sin"}

func TestNeighborsSeeMessageBeforeItsCommit(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		leader := w.create(order, "sin", "courier", "customer")
		customer, plain := w.read(leader, "customer", true), w.read(leader, "customer", false)
		afar, outsider := w.read("fra-1", "customer", true), w.read(leader, "outsider", true)
		app := w.Dial("customer", w.PeerIndex(leader))
		defer simcluster.CloseAll(app)
		var listed atomic.Int64
		count := client.WithEarly(func(copies []client.Event) { listed.Store(int64(len(copies))) })
		_, err := app.FollowFromHead(w.ctx, order, count)
		ok(t, err)
		time.Sleep(time.Second)

		m, sent := textBy("courier", "at-the-door"), time.Now()
		time.AfterFunc(10*time.Millisecond, func() {
			if listed.Load() != 1 {
				t.Errorf("after 10 ms, the SDK lists %d copies", listed.Load())
			}
		})
		m.Room = order
		seq := simcluster.Say(t, w.server, m)
		if acked := time.Since(sent); acked < 150*time.Millisecond || acked > 200*time.Millisecond {
			t.Errorf("the ack took %v, want one round trip to Frankfurt", acked)
		}
		reply := client.Message{ActAs: "customer", ID: "reply", Kind: client.KindAction, Content: "waves"}
		reply.Detail = &client.Detail{Thread: seq, Mentions: []string{"courier"}, Metadata: json.RawMessage(`{"a":1}`)}
		react := client.Message{ActAs: "customer", ID: "react", Kind: client.KindReact}
		react.Detail = &client.Detail{Target: seq, Key: "x"}
		w.send(react, reply, textBy("courier", "next"))
		w.send(m) // a duplicate
		for _, id := range []string{m.ID, "reply", "next"} {
			customer.expectShownEarly(t, id)
			plain.expect(t, id, asEvent)
			afar.expect(t, id, asEvent)
			outsider.expect(t, id)
		}
		customer.expect(t, "react", asEvent)
		if listed.Load() != 0 {
			t.Errorf("the SDK still lists %d copies", listed.Load())
		}
		if !strings.Contains(simcluster.Scrape(w.Nodes[leader].Node), "\nstarling_relay_early_copies_total 3\n") {
			t.Error("the metric does not count three copies")
		}

		stream := client.Message{ID: "stream"}
		stream.Detail = &client.Detail{Stream: &client.StreamInfo{State: client.StreamOpen}}
		w.send(stream, client.Message{ID: "import", Content: "old", Detail: &client.Detail{Sent: time.Now()}})
		customer.expect(t, "stream", asEvent)
		customer.expect(t, "import", asEvent)

		w.set("no_early_delivery=yes")
		w.send(textBy("courier", "off"))
		customer.expect(t, "off", asEvent)
		w.set("no_early_delivery=no")
		w.send(textBy("courier", "on"))
		customer.expectShownEarly(t, "on")
	})
}

func TestNoEarlyCopyBehindUncommittedChange(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		leader := w.create(order, "sin", "seller", "buyer", "clerk")
		buyer, clerk := w.read(leader, "buyer", true), w.read(leader, "clerk", true)

		w.send(textBy("seller", "before"), moderation(client.KindBan, "seller"), textBy("seller", "behind-ban"))
		w.send(textBy("seller", "banned"))
		buyer.expectShownEarly(t, "before")
		buyer.expect(t, "behind-ban")
		buyer.expect(t, "banned")

		w.send(moderation(client.KindKick, "clerk"), textBy("buyer", "behind-kick"))
		w.send(textBy("buyer", "kicked"))
		buyer.expect(t, "behind-kick", asEvent)
		buyer.expectShownEarly(t, "kicked")
		clerk.expect(t, "behind-kick")
		clerk.expect(t, "kicked")

		w.send(textBy("buyer", "same-id"), client.Message{ActAs: "buyer", ID: "same-id", Content: "another text"})
		buyer.expectShownEarly(t, "same-id")

		w.send(slowMode("60"))
		w.send(textBy("buyer", "first"), textBy("buyer", "too-soon"))
		buyer.expectShownEarly(t, "first")
		buyer.expect(t, "too-soon")
	})
}

func TestEarlyCopyHasFinalText(t *testing.T) {
	prepare := func(w *simcluster.World) {
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = new(hookRecorder) }
		w.ContentKeys = map[string]string{}
		for _, p := range w.Peers {
			w.ContentKeys[p.ID] = w.Path(p.ID + ".keys")
		}
		w.Give(seal.NewKey("demo", time.Now()))
	}
	inEarlyWorld(t, threeContinents, prepare, func(w *earlyWorld) {
		t := w.T
		leader := w.create(order, "sin", "seller", "buyer")
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		w.PutHook("2", directory.Hook{Name: "mild", Kind: directory.Filter, Words: []string{"heck"}, Mask: true})
		w.PutHook("3", directory.Hook{
			Name: "check", Kind: directory.BeforeSend, URL: "https://example.com/check", WithinMs: 500,
			Secrets: [][]byte{[]byte(strings.Repeat("s", 32))},
		})
		buyer, seller := w.read(leader, "buyer", true), w.Dial("seller", w.PeerIndex(leader))
		defer simcluster.CloseAll(seller)
		for text, want := range map[string]string{
			"darn": "", "heck": "****", "rewrite me": "rewritten", simcluster.Confided: simcluster.Confided,
		} {
			_, err := seller.Publish(w.ctx, client.Message{Room: order, ID: text, Content: text})
			time.Sleep(time.Second)
			if want == "" {
				if wire.Code(err) != wire.CodeRejected {
					t.Errorf("%s: got %v, want a rejection", text, err)
				}
				buyer.expect(t, text)
				continue
			}
			buyer.expectShownEarly(t, text)
			if got := buyer.of(text); len(got) > 0 && got[0].Content != want {
				t.Errorf("the copy of %q says %q, want %q", text, got[0].Content, want)
			}
		}
	})
}

func TestNearVotersMakeNoEarlyCopy(t *testing.T) {
	inEarlyWorld(t, []string{"sin", "sin", "sin"}, nil, func(w *earlyWorld) {
		reader := w.read(w.create(order, "sin", "courier"), "courier", true)
		w.send(textBy("courier", "hello"))
		reader.expect(w.T, "hello", asEvent)
	})
}

func TestEarlyCopiesAreRelayedWithinRegion(t *testing.T) {
	inEarlyWorld(t, []string{"fra", "iad", "gru", "sin", "sin"}, nil, func(w *earlyWorld) {
		w.create(order, "sin", "courier")
		var readers []*frameReader
		var regions []string
		for _, p := range w.Peers {
			if len(w.Nodes[p.ID].Node.Holds("demo", order)) == 0 {
				w.read(p.ID, "courier", false) // so the node has subscribed without copies
				readers, regions = append(readers, w.read(p.ID, "courier", true)), append(regions, p.Region)
			}
		}
		if len(regions) != 2 || !slices.Contains(regions, "sin") {
			w.T.Fatalf("the nodes without a replica are in %q", regions)
		}
		w.send(textBy("courier", "first"))
		w.send(textBy("courier", "second"))
		for i, r := range readers {
			for _, id := range []string{"first", "second"} {
				if regions[i] == "sin" {
					r.expectShownEarly(w.T, id)
				} else {
					r.expect(w.T, id, asEvent)
				}
			}
		}
	})
}

func TestEarlyCopiesFollowRoomAndUser(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		w.room = "trip"
		simcluster.CreateGroup(t, w.server, w.server, w.room, "ann", "bo")
		w.MoveDemoRoom(w.room, "sin")
		sin := w.read(w.awaitLeaderIn("sin"), "ann", true)
		fra := w.read("fra-1", "ann", true)

		var toBo atomic.Int64
		bo := w.Dial("bo", 2)
		defer simcluster.CloseAll(bo)
		count := client.WithEarly(func(copies []client.Event) { toBo.Add(int64(len(copies))) })
		_, err := bo.FollowFromHead(w.ctx, w.room, count)
		ok(t, err)
		w.send(textBy("ann", "allowed"))
		w.SetSuspended("bo", true)
		time.Sleep(2 * time.Second)
		w.send(textBy("ann", "revoked"))
		if sin.expectShownEarly(t, "revoked"); toBo.Load() != 1 {
			t.Errorf("a user got %d copies, want only that from before the suspension", toBo.Load())
		}

		w.MoveDemoRoom(w.room, "fra")
		w.awaitLeaderIn("fra")
		w.send(textBy("ann", "moved"))
		sin.expect(t, "moved", asEvent)
		fra.expectShownEarly(t, "moved")

		w.send(client.Message{Kind: client.KindDelete}, textBy("ann", "behind-deletion"))
		w.send(textBy("ann", "deleted"))
		fra.expect(t, "behind-deletion")
		fra.expect(t, "deleted")
	})
}

func TestEarlyCopiesAfterRestore(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		w.create(order, "sin", "seller", "buyer")
		w.send(textBy("buyer", "old"), moderation(client.KindBan, "seller"))
		archive := backup.Open(blob.Folder(w.T.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		w.hangUp()
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		w.connect(2)
		leader := w.awaitLeaderIn("sin")
		buyer, seller := w.read(leader, "buyer", true), w.read(leader, "seller", true)
		w.send(textBy("seller", "banned"), textBy("buyer", "old"), textBy("buyer", "new"))
		buyer.expect(w.T, "banned")
		buyer.expect(w.T, "old")
		buyer.expectShownEarly(w.T, "new")
		seller.expect(w.T, "new")
	})
}

// A site gets no copy from outside. While its uplink is cut, its queued sends are no copies either.
func TestSiteGetsNoEarlyCopy(t *testing.T) {
	inEarlyWorld(t, threeContinents, nil, func(w *earlyWorld) {
		t := w.T
		box := w.AddSite("plant", 1, "demo")[0]
		leader := w.create(order, "sin", "worker")
		atSite, atLeader := w.read(box, "worker", true), w.read(leader, "worker", true)
		worker := w.Dial("worker", w.PeerIndex(box))
		defer simcluster.CloseAll(worker)
		simcluster.Say(t, worker, client.Message{Room: order, ID: "online", Content: "online"})
		w.CutSite("plant")
		queued := client.Message{Room: order, ID: "queued", Content: "queued", Level: client.LevelAccepted}
		simcluster.Say(t, worker, queued)
		time.Sleep(5 * time.Second)
		atSite.expect(t, "queued")
		w.Net.Heal()
		time.Sleep(20 * time.Second)
		for _, id := range []string{"online", "queued"} {
			atSite.expect(t, id, asEvent)
			atLeader.expectShownEarly(t, id)
		}
	})
}
