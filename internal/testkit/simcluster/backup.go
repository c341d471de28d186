package simcluster

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"os"
	"strings"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Operated is a mesh as package backup accesses it, through one node.
type Operated struct{ *TestNode }

func (o Operated) Groups(context.Context) (ids []uint32, err error) {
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
		Rest(ctx, 100*time.Millisecond)
	}
}

func (o Operated) Copy(ctx context.Context, c *wire.Copy) (*wire.Parts, error) {
	return patient(ctx, func() (*wire.Parts, error) { return o.CopyRooms(ctx, c) })
}

func (o Operated) Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error) {
	return patient(ctx, func() (*wire.Parts, error) { return o.AdoptRooms(ctx, p) })
}

func (o Operated) Apps(ctx context.Context) (apps []directory.App, err error) {
	text, err := o.Operate(ctx, "apps.copy")
	if err == nil {
		err = json.Unmarshal(text, &apps)
	}
	return apps, err
}

func (o Operated) AdoptApp(ctx context.Context, app directory.App) (present bool, err error) {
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

func (o Operated) Erased(ctx context.Context, app string) (room.Erased, error) {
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

// Replace replaces all nodes with new, empty ones.
func (w *World) Replace() {
	w.StopAll()
	for i, p := range w.Peers {
		OK(w.T, os.RemoveAll(w.Path(p.ID)))
		w.Disks[p.ID] = simdisk.New(uint64(100 + i))
		w.Start(p.ID)
	}
}

// Followed returns a subscription that has received the given number of a room's events.
func (w *World) Followed(c *client.Client, room string, events int) *client.Follow {
	follow, err := c.Follow(w.T.Context(), room, 0)
	for range events {
		OK(w.T, err)
		_, err = follow.Next(w.T.Context())
	}
	OK(w.T, err)
	return follow
}

// InterruptedRestore leaves a partly restored room from another backup.
func (w *World) InterruptedRestore(at, name string) {
	w.T.Helper()
	other := wire.EncodeEvent(&wire.Event{Seq: 1, User: "carol", Kind: wire.Kind_KIND_MESSAGE, Content: "another past", TsMs: 1, ClientMsgId: "c1"})
	part := &wire.Part{App: "demo", Room: name, Events: [][]byte{other}, State: room.State{Epoch: 1, Head: 1, Access: room.Open}.Append(nil)}
	answer, err := patient(w.T.Context(), func() (*wire.Part, error) {
		all, err := w.Nodes[at].Node.AdoptRooms(w.T.Context(), &wire.Parts{Parts: []*wire.Part{part}})
		if err == nil && all.Parts[0].Error != nil {
			err = all.Parts[0].Error
		}
		return all.GetParts()[0], err
	})
	if OK(w.T, err); answer.AfterSeq != 1 {
		w.T.Errorf("a beginning is answered with %v", answer)
	}
}

// Events reads and returns a room's history.
func (w *World) Events(c *client.Client, room string) (all []client.Event) {
	w.T.Helper()
	for after, more := uint64(0), true; more; {
		page, err := c.History(w.T.Context(), room, after, 0, client.Linearizable())
		OK(w.T, err)
		all = append(all, page.Events...)
		after, more = after+uint64(len(page.Events)), page.More
	}
	return all
}

func (w *World) BackUpFiles(archive *backup.Archive, mesh backup.Mesh, o backup.CreateOptions, files, missing int) *backup.Manifest {
	w.T.Helper()
	time.Sleep(time.Second)
	m, err := archive.Create(w.T.Context(), mesh, o)
	OK(w.T, err)
	if m.Files.Count != files || m.Files.Missing != missing || len(m.Lacks) > 0 != (missing > 0) {
		w.T.Errorf("the backup has %+v and lacks %q; want %d files and %d missing", m.Files, m.Lacks, files, missing)
	}
	return m
}

// Query makes backups include files.
func (o Operated) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return patient(ctx, func() ([]byte, error) { return o.Operate(ctx, what, args...) })
}

func (w *World) ExpectKeys(valid bool, keys ...edge.Key) {
	w.T.Helper()
	for i, key := range keys {
		token, err := edge.Mint(key, edge.Claims{User: "probe", Expires: time.Now().Add(time.Minute)})
		OK(w.T, err)
		if f := w.SignIn(token); (f.GetError() == nil) != valid {
			w.T.Errorf("key %d (%s): got the error %v, want valid = %t", i, key.ID, f.GetError(), valid)
		}
	}
}

// RepeatSetup replaces the cluster with an empty one that has other secrets, and returns the old key.
func (w *World) RepeatSetup() (old edge.Key) {
	w.StopAll()
	old, w.Key.Secret = w.Key, []byte(rand.Text()+rand.Text())
	w.Write("gossip.key", []byte(base64.StdEncoding.EncodeToString(w.Key.Secret[:32])))
	w.Replace()
	time.Sleep(15 * time.Second)
	return old
}

func (w *World) MustBackUp(archive *backup.Archive) *backup.Manifest {
	w.T.Helper()
	time.Sleep(time.Second)
	m, err := archive.Create(w.T.Context(), Operated{w.First()}, backup.CreateOptions{})
	OK(w.T, err)
	return m
}

// MustRestore restores all rooms and files, and summarizes what became of the apps.
func (w *World) MustRestore(archive *backup.Archive, m *backup.Manifest, o backup.RestoreOptions) string {
	w.T.Helper()
	done, err := archive.Restore(w.T.Context(), Operated{w.First()}, m, o)
	if err != nil || done.Failures+done.Files.Failures+len(done.Unknown) > 0 {
		w.T.Fatalf("Restore = %+v, %v", done, err)
	}
	var summary []string
	for _, app := range done.Settings {
		summary = append(summary, app.App+" "+app.Action)
		for _, item := range app.Items {
			summary = append(summary, item.Status+" "+item.Kind+" "+item.Name)
		}
	}
	return strings.Join(summary, "; ")
}
