package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A recreated cluster reuses room names. Its rooms are not confused with the archived ones, whether
// they are shorter, longer or of equal length.
func TestRecreatedClusterInSameArchive(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := Open(blob.Folder(dir), nil)
		old := newFake("acme")
		for _, name := range []string{"shorter", "longer", "same"} {
			old.send("acme", name, 60)
		}
		old.send("acme", "page", 50) // exactly one page

		create(t, a, old, CreateOptions{})
		now := newFake("acme")
		now.now += 500 // different timestamps give different message IDs
		now.send("acme", "shorter", 20)
		now.send("acme", "longer", 130)
		now.send("acme", "same", 60)
		now.send("acme", "page", 130)
		m := create(t, a, now, CreateOptions{})
		if damage, err := a.Verify(t.Context(), m, nil); err != nil || len(damage) > 0 || m.Events != 340 {
			t.Errorf("%d events; Verify returned %v, %v", m.Events, damage, err)
		}
		now.send("acme", "longer", 1)
		if m = create(t, a, now, CreateOptions{}); m.New.Events != 1 {
			t.Errorf("after one more message %d are new", m.New.Events)
		}
		empty := newFake()
		_, err := a.Restore(t.Context(), empty, m, RestoreOptions{})
		ok(t, err)
		wantSameRooms(t, empty, now)
	})
}

// Omitting the key does not add an unencrypted backup to an encrypted archive.
func TestForgottenKey(t *testing.T) {
	text, err := NewKey()
	ok(t, err)
	key, err := ReadKey(text)
	ok(t, err)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f := newFake("acme")
		f.send("acme", "lobby", 3)
		create(t, Open(blob.Folder(dir), key), f, CreateOptions{})
		time.Sleep(time.Minute)
		if _, err := Open(blob.Folder(dir), nil).Create(t.Context(), f, CreateOptions{}); !errors.Is(err, ErrNoKey) {
			t.Errorf("a backup without the key: %v", err)
		}
	})
}

// An incomplete copy of a room's new epoch does not damage the history in earlier backups.
func TestPartialCopyOfNewEpoch(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, a := newFake("acme"), Open(blob.Folder(dir), nil)
		f.send("acme", "lobby", 60)
		create(t, a, f, CreateOptions{})
		before := newFake("acme")
		before.send("acme", "lobby", 60)
		f.send("acme", "lobby", 200)
		f.epoch, f.broken = 77, 3
		m := create(t, a, f, CreateOptions{})
		if m.Events != 60 || len(m.Lacks) != 1 || len(m.Layers) != 2 {
			t.Fatalf("the second backup should have half of the room: %+v", m)
		}
		for range 2 {
			if damage, err := a.Verify(t.Context(), m, nil); err != nil || len(damage) > 0 {
				t.Errorf("Verify returned %v, %v", damage, err)
			}
			empty := newFake()
			done, err := a.Restore(t.Context(), empty, m, RestoreOptions{})
			if err != nil || done.Rooms != 1 || done.Failures > 0 {
				t.Errorf("Restore returned %+v, %v", done, err)
			}
			wantSameRooms(t, empty, before)
			archived, err := a.rooms(t.Context(), m)
			ok(t, err)
			for len(m.Layers) < mergeLayers { // merging must not change the result
				m.Layers = append(m.Layers, Layer{})
			}
			ok(t, a.merge(t.Context(), m, archived))
		}
	})
}

// Merging layers with many rooms yields a readable index.
func TestMergeOfManyRooms(t *testing.T) {
	a, m, archived := Open(blob.Folder(t.TempDir()), nil), &Manifest{}, map[room.ID]archivedRoom{}
	for layer := range mergeLayers {
		w := a.newWriter(t.Context(), []string{"first", "later"}[min(layer, 1)])
		for i := range 700 {
			id := room.ID{App: "acme", Room: fmt.Sprintf("%0120d", layer*700+i)}
			state := room.State{Head: 1, Access: room.Open}
			archived[id] = archivedRoom{state: state, since: layer, last: layer}
			ok(t, w.add([]*wire.Part{{App: id.App, Room: id.Room, Events: [][]byte{{}}, State: state.Append(nil)}}))
		}
		ok(t, w.finish(m, nil))
	}
	ok(t, a.merge(t.Context(), m, archived))
	merged, err := a.rooms(t.Context(), m)
	if err != nil || len(merged) != len(archived) || len(m.Layers) != 1 || m.Since() != "first" {
		t.Errorf("%d of %d rooms in %d layers: %v", len(merged), len(archived), len(m.Layers), err)
	}
	ok(t, a.scan(t.Context(), m, func(int, int) bool { return true }, func(p dataObject) error { return p.err }))
}

// A backup of a recreated, still empty cluster inherits the old rooms, so it must keep their apps
// too.
func TestAppsOfLostMesh(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a, old := Open(blob.Folder(dir), nil), newFake("acme", "beta")
		old.send("beta", "lobby", 10)
		create(t, a, old, CreateOptions{})
		m := create(t, a, newFake("acme"), CreateOptions{})
		empty := newFake()
		done, err := a.Restore(t.Context(), empty, m, RestoreOptions{})
		if err != nil || !slices.Equal(done.Apps, []string{"acme", "beta"}) {
			t.Errorf("Restore returned %+v, %v", done, err)
		}
		wantSameRooms(t, empty, old)
	})
}

// With a key, unencrypted objects are refused, because anyone could have written them.
func TestPlainInEncrypted(t *testing.T) {
	text, err := NewKey()
	ok(t, err)
	key, err := ReadKey(text)
	ok(t, err)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f := newFake("acme")
		f.send("acme", "lobby", 3)
		m := create(t, Open(blob.Folder(dir), nil), f, CreateOptions{})
		if _, err := Open(blob.Folder(dir), key).Restore(t.Context(), newFake(), m, RestoreOptions{}); !errors.Is(err, ErrPlain) {
			t.Errorf("a backup that is not encrypted: %v", err)
		}
	})
}

// A group that a residency policy excludes is not listed in Lacks.
func TestGroupIsBarred(t *testing.T) {
	f := newFake("demo")
	f.send("demo", "lobby", 3)
	f.barred = true
	m, err := Open(blob.Folder(t.TempDir()), nil).Create(t.Context(), f, CreateOptions{})
	if err != nil || m.Rooms != 1 || len(m.Lacks) > 0 {
		t.Errorf("%+v, %v", m, err)
	}
}

// Ciphertext makes a backup and its increments incomplete, unless its app no longer exists.
func TestCiphertextIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := newFake("demo"), Open(blob.Folder(t.TempDir()), nil)
		send := func(app string, mark byte) {
			id, text := room.ID{App: app, Room: "lobby"}, room.Marked(mark, "0123456789abcde\xff", "text")
			delete(f.rooms, id)
			f.room(id).apply(room.Command{ID: id, User: "alice", ClientMsgID: "1", Kind: room.Message, Content: text, Access: room.Open}, f.now)
		}
		expect := func(what string, o CreateOptions, lacks int) {
			if m := create(t, a, f, o); m.Events != 2 || len(m.Lacks) != lacks {
				t.Errorf("%s has %d events and lacks %q", what, m.Events, m.Lacks)
			}
		}
		send("deleted", room.SealedMark)
		send("demo", room.SealedMark)
		expect("a backup without the key", CreateOptions{}, 1)
		send("demo", room.OpenedMark)
		expect("its increment", CreateOptions{}, 1)
		expect("a full backup with the key", CreateOptions{Full: true}, 0)
		send("demo", room.SealedMark)
		expect("a backup that allows ciphertext", CreateOptions{Full: true, AllowCiphertext: true}, 0)
		expect("the next full backup", CreateOptions{Full: true}, 1)
		expect("an increment that allows ciphertext", CreateOptions{AllowCiphertext: true}, 0)
	})
}

func TestCiphertextIsInheritedPerApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := newFake("acme", "demo"), Open(blob.Folder(t.TempDir()), nil)
		for _, app := range []string{"acme", "demo"} {
			id, text := room.ID{App: app, Room: "lobby"}, room.Marked(room.SealedMark, "0123456789abcde\xff", "text")
			f.room(id).apply(room.Command{ID: id, User: "alice", ClientMsgID: "1", Kind: room.Message, Content: text, Access: room.Open}, f.now)
		}
		if m := create(t, a, f, CreateOptions{}); len(m.Lacks) != 2 {
			t.Errorf("with two apps, the backup lacks %q", m.Lacks)
		}
		if m := create(t, a, newFake("demo"), CreateOptions{}); len(m.Lacks) != 1 || !strings.Contains(m.Lacks[0], `"demo"`) {
			t.Errorf("after the deletion of acme, the backup lacks %q", m.Lacks)
		}
	})
}
