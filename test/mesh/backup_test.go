package mesh_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// operated is a mesh as package backup accesses it, through one node.
type operated struct{ *testNode }

func (o operated) Groups(context.Context) (ids []uint32, err error) {
	for _, g := range o.Directory().Groups() {
		ids = append(ids, g.ID)
	}
	return ids, nil
}

// patient retries ask until the result is not a retryable error.
func patient[T any](ctx context.Context, ask func() (T, error)) (T, error) {
	for {
		answer, err := ask()
		if err == nil || !wire.AsError(err).Retryable || ctx.Err() != nil {
			return answer, err
		}
		rest(ctx, 100*time.Millisecond)
	}
}

func (o operated) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	return patient(ctx, func() (*wire.Parts, error) { return o.CopyRooms(ctx, c) })
}

func (o operated) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return patient(ctx, func() (*wire.Parts, error) { return o.AdoptRooms(ctx, p) })
}

func (o operated) Apps(ctx context.Context) (apps []directory.App, err error) {
	text, err := o.Operate(ctx, "apps.copy")
	if err == nil {
		err = json.Unmarshal(text, &apps)
	}
	return apps, err
}

func (o operated) AdoptApp(ctx context.Context, app directory.App) (present bool, err error) {
	text, err := json.Marshal(app)
	if err != nil {
		return false, err
	}
	answer, err := patient(ctx, func() ([]byte, error) { return o.Operate(ctx, "apps.adopt", "restore "+app.Name, string(text), "iad") })
	var info starling.AdoptedInfo
	if err == nil {
		err = json.Unmarshal(answer, &info)
	}
	return info.Present, err
}

func (o operated) Erased(ctx context.Context, app string) (room.Erased, error) {
	text, err := patient(ctx, func() ([]byte, error) { return o.Operate(ctx, "users.erased", app) })
	var page []starling.ErasedUser
	if err == nil {
		err = json.Unmarshal(text, &page)
	}
	users := room.Erased{}
	for _, u := range page {
		u.Note(users)
	}
	return users, err
}

// replace replaces all nodes with new, empty ones.
func (w *world) replace() {
	w.stopAll()
	for i, p := range w.peers {
		ok(w.t, os.RemoveAll(w.path(p.ID)))
		w.disks[p.ID] = simdisk.New(uint64(100 + i))
		w.start(p.ID)
	}
}

// followed returns a subscription that has received the given number of a room's events.
func (w *world) followed(c *client.Client, room string, events int) *client.Follow {
	follow, err := c.Follow(w.t.Context(), room, 0)
	for range events {
		ok(w.t, err)
		_, err = follow.Next(w.t.Context())
	}
	ok(w.t, err)
	return follow
}

// told checks that a subscriber is notified of the room's new epoch.
func (w *world) told(follow *client.Follow) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	changed := (*client.EpochChanged)(nil)
	if e, err := follow.Next(ctx); !errors.As(err, &changed) || changed.Old != 1 || changed.New < 1000 {
		w.t.Errorf("who followed gets %+v, %v", e, err)
	}
}

// interruptedRestore leaves a partly restored room from another backup.
func (w *world) interruptedRestore(at, name string) {
	w.t.Helper()
	other := wire.EncodeEvent(&wire.Event{Seq: 1, User: "carol", Kind: wire.Kind_KIND_MESSAGE, Content: "another past", TsMs: 1, ClientMsgId: "c1"})
	part := &wire.Part{App: "demo", Room: name, Events: [][]byte{other}, State: room.State{Epoch: 1, Head: 1, Access: room.Open}.Append(nil)}
	answer, err := patient(w.t.Context(), func() (*wire.Part, error) {
		all, err := w.nodes[at].node.AdoptRooms(w.t.Context(), &wire.Parts{Parts: []*wire.Part{part}})
		if err == nil && all.Parts[0].Error != nil {
			err = all.Parts[0].Error
		}
		return all.GetParts()[0], err
	})
	if ok(w.t, err); answer.AfterSeq != 1 {
		w.t.Errorf("a beginning is answered with %v", answer)
	}
}

// events reads and returns a room's history.
func (w *world) events(c *client.Client, room string) (all []client.Event) {
	w.t.Helper()
	for after, more := uint64(0), true; more; {
		page, err := c.History(w.t.Context(), room, after, 0, client.Linearizable())
		ok(w.t, err)
		all = append(all, page.Events...)
		after, more = after+uint64(len(page.Events)), page.More
	}
	return all
}

// A mesh is lost with all its disks and restored into an empty one. Histories are identical byte
// for byte, a retry of an earlier send gets the original ack, and subscribers are notified of the
// room's new epoch.
func TestFault30RestoreIntoEmptyMesh(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob := w.dial("alice", 0, 1, 2), w.dial("bob", 1, 0, 2)
		rooms := []string{"lobby", "~iad/kitchen", "~sin/den"}
		for i, room := range rooms {
			w.say(alice, room, "before", 10*(i+1))
		}
		_, err := alice.Create(t.Context(), "board", client.AccessMembers)
		ok(t, err)
		w.say(alice, "board", "minutes", 250)
		ok(t, w.nodes["fra-1"].node.Change(t.Context(), "acme", directory.Change{PutApp: directory.App{Name: "acme", Homes: []string{"fra"}}}))
		a := backup.Open(archive, nil)
		first, err := a.Create(t.Context(), operated{w.nodes["sin-1"].node}, backup.CreateOptions{})
		ok(t, err)
		_, err = (&story{world: w}).moveTo("~sin/den", "fra") // the move adds nothing new to back up
		ok(t, err)
		id := w.say(bob, "lobby", "again", 5).ID
		time.Sleep(time.Minute)
		m, err := a.Create(t.Context(), operated{w.nodes["iad-1"].node}, backup.CreateOptions{})
		ok(t, err)
		// The count includes Alice's inbox, which receives updates from the board.
		if first.Rooms != 5 || first.Events <= 311 || m.New.Events < 5 || m.New.Rooms > 2 || len(m.Lacks) > 0 {
			t.Errorf("the first has %d events of %d rooms, and the second adds %+v and lacks %q", first.Events, first.Rooms, m.New, m.Lacks)
		}
		want := map[string][]client.Event{}
		for _, room := range append(rooms, "board") {
			want[room] = w.events(alice, room)
		}
		follow := w.followed(bob, "lobby", len(want["lobby"]))

		w.replace()
		w.interruptedRestore("sin-1", "lobby")
		done, err := a.Restore(t.Context(), operated{w.nodes["iad-1"].node}, m, backup.RestoreOptions{})
		if err != nil || done.Rooms != 4 || done.Failures != 1 || !strings.Contains(done.Failed[0].Why, "restore it again") || !slices.Equal(done.Apps, []string{"acme"}) {
			t.Errorf("restored is %+v, %v", done, err)
		}
		done, err = a.Restore(t.Context(), operated{w.nodes["fra-1"].node}, m, backup.RestoreOptions{})
		if err != nil || done.Rooms != 1 || done.Present != 4 || done.Failures > 0 || len(done.Apps) > 0 {
			t.Errorf("restored again is %+v, %v", done, err)
		}
		for room, events := range want {
			if got := w.events(alice, room); !slices.Equal(got, events) {
				t.Errorf("%s has %d events, not the %d of before", room, len(got), len(events))
			}
		}
		w.told(follow)
		ack, err := bob.Publish(t.Context(), client.Message{Room: "lobby", ID: id, Content: "again 5"})
		if err != nil || !ack.Duplicate || ack.Seq != 15 {
			t.Errorf("what was sent before is acked as %+v, %v", ack, err)
		}
		if _, err := bob.Publish(t.Context(), client.Message{Room: "board", Content: "let me in"}); !errors.Is(err, client.ErrNotMember) {
			t.Errorf("who was no member: %v", err)
		}
		if ack := w.say(alice, "board", "after", 1); ack.Seq != 252 || ack.Epoch <= 1 {
			t.Errorf("the next message is acked as %+v", ack)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// A mesh is restored to an older point. Clients that had seen later events are notified, and new
// messages reuse the seqs of the lost ones.
func TestFault30RestoreToOlderPoint(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra")
		w.start("fra-1")
		alice, bob := w.dial("alice", 0), w.dial("bob", 0)
		w.say(alice, "lobby", "kept", 10)
		time.Sleep(time.Second)
		until := time.Now()
		time.Sleep(time.Second)
		w.say(alice, "lobby", "by mistake", 5)
		w.say(alice, "mistake", "by mistake", 5)
		follow := w.followed(bob, "lobby", 15)
		a := backup.Open(archive, nil)
		m, err := a.Create(t.Context(), operated{w.nodes["fra-1"].node}, backup.CreateOptions{})
		ok(t, err)
		w.replace()
		time.Sleep(10 * time.Second) // the subscriber reconnects before the room is restored
		done, err := a.Restore(t.Context(), operated{w.nodes["fra-1"].node}, m, backup.RestoreOptions{Until: until})
		if err != nil || done.Rooms != 1 || done.Events != 10 || done.Failures > 0 {
			t.Errorf("restored is %+v, %v", done, err)
		}
		if ack := w.say(alice, "lobby", "instead", 1); ack.Seq != 11 {
			t.Errorf("what is said then is acked as %+v", ack)
		}
		w.told(follow)
		if events := w.events(bob, "lobby"); len(events) != 11 || events[10].Content != "instead 1" {
			t.Errorf("the room has %v", events)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// dying is a mesh that loses a node after a number of pages.
type dying struct {
	operated
	pages int
	die   func()
}

func (d *dying) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	if len(c.Parts) > 0 {
		if d.pages--; d.pages == 0 {
			d.die()
		}
	}
	return d.operated.Copy(ctx, c)
}

// The node from which a group is backed up dies in the middle of a room. The backup resumes at the
// same position from another node.
func TestBackupOutlivesNode(t *testing.T) {
	t.Parallel()
	archive := blob.Folder(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice := w.dial("alice", 1, 2)
		w.say(alice, "~fra/large", strings.Repeat("all work and no play ", 1500), 60)
		a := backup.Open(archive, nil)
		d := &dying{operated{w.nodes["iad-1"].node}, 3, func() { w.kill("fra-1", 100) }}
		m, err := a.Create(t.Context(), d, backup.CreateOptions{})
		if ok(t, err); m.Events != 60 || m.New.Events != 60 || len(m.Lacks) > 0 || d.pages > 0 {
			t.Errorf("the backup has %d events, and lacks %q", m.Events, m.Lacks)
		}
		if harms, err := a.Verify(t.Context(), m, nil); err != nil || len(harms) > 0 {
			t.Errorf("verify finds %v, %v", harms, err)
		}
		time.Sleep(time.Second)
		for id, r := range w.nodes {
			if n := r.node.Copies(); n > 0 {
				t.Errorf("%s keeps %d copies for nobody", id, n)
			}
		}
		_ = alice.Close()
		w.stopAll()
	})
}
