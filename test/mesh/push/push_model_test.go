package push_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

var modelGroups = []string{"~iad/team", "~sin/ops"}

// modelRun does the same things to a cluster and to the model.
type modelRun struct {
	model
	w       *simcluster.PushWorld
	random  *rand.Rand
	devices map[*modelUser]push.Device
}

func pick[T any](r *modelRun, from ...T) T { return from[r.random.IntN(len(from))] }

func newModelRun(w *simcluster.PushWorld) *modelRun {
	r := &modelRun{w: w, random: testseed.Rand(w.T), devices: map[*modelUser]push.Device{}}
	r.users = []*modelUser{
		{name: w.KeptIn("sin")},
		{name: w.KeptIn("iad"), blocks: "mallory"},
		{name: w.KeptIn("fra"), level: client.NotifyMentions},
		{name: "online", mutes: modelGroups[1]},
	}
	members := []string{"mallory"}
	for _, u := range r.users {
		u.rooms, u.read = append(slices.Clone(modelGroups), client.DirectRoom("alice", u.name)), map[string]uint64{}
		r.devices[u], members = w.Device(u.name, push.FCM), append(members, u.name)
	}
	for _, name := range modelGroups {
		group(w, name, members...)
	}
	ok(w.T, w.Server.Block(w.T.Context(), r.users[1].name, "mallory"))
	prefer(w, r.users[2].name, admin.PushPreferences{Level: client.NotifyMentions})
	w.Mute("online", modelGroups[1])
	w.Connect("online")
	return r
}

func (r *modelRun) send(m *modelMessage) {
	m.text = fmt.Sprint("text ", len(r.messages))
	detail := &client.Detail{Silent: m.silent}
	if m.mentions != "" {
		detail.Mentions = []string{m.mentions}
	}
	m.seq = r.w.As(m.author, client.Message{Room: m.room, Content: m.text, Detail: detail})
	r.messages = append(r.messages, m)
	r.log("sent %+v", *m)
}

func (r *modelRun) log(format string, args ...any) {
	r.w.T.Logf(time.Now().Format("04:05.000 ")+format, args...)
}

// act makes random users write, delete and read, and their providers fail.
func (r *modelRun) act(steps int) {
	for range steps {
		time.Sleep(pick(r, 0, 0, 300*time.Millisecond, 4*time.Second))
		u := pick(r, r.users...)
		unread := slices.DeleteFunc(slices.Clone(r.messages), func(m *modelMessage) bool { return !u.counts(m) })
		unread = unread[max(0, len(unread)-3):]
		switch n := r.random.IntN(12); {
		case n < 5 || len(unread) == 0:
			r.send(&modelMessage{room: pick(r, modelGroups...), author: pick(r, "alice", "mallory"), mentions: pick(r, "", u.name), silent: n == 0})
		case n < 6:
			r.send(&modelMessage{room: client.DirectRoom("alice", u.name), author: "alice"})
		case n < 8:
			m := pick(r, unread...)
			r.w.As(m.author, simcluster.Recalling(m.room, m.seq))
			m.deleted = true
			r.log("deleted %s", m.text)
		case n < 11:
			r.read(u, pick(r, unread...))
		default:
			r.w.Providers.Fail(r.devices[u], pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "5", Times: 1})
		}
	}
}

func (r *modelRun) read(u *modelUser, m *modelMessage) {
	e, err := r.w.Server.Said(r.w.T.Context(), m.room, m.seq)
	if err != nil || e.Seq != m.seq { // the user's node lacks it, as during a fault
		return
	}
	r.w.As(u.name, client.ReadUpto(u.name, e))
	u.read[m.room] = m.seq
	r.log("%s read %s", u.name, m.text)
}

// check lets the cluster finish, and compares the screens. A badge may lag until the next push, so
// one user then gets a message.
func (r *modelRun) check(after string) {
	time.Sleep(70 * time.Second)
	for _, u := range r.users {
		pushes := r.w.Providers.Received(r.devices[u])
		if found := r.differences(u, pushes); len(found) > 0 {
			for _, p := range pushes {
				r.w.T.Logf("%s pushed %s %d %q, clear: %v", p.At.Format("04:05.000"), p.Room, p.Seq, p.Body, p.Clear)
			}
			r.w.T.Fatalf("after %s: %s", after, found)
		}
	}
	u := pick(r, r.users[:3]...)
	r.w.Providers.Fail(r.devices[u], pushtest.Failure{})
	r.send(&modelMessage{room: client.DirectRoom("alice", u.name), author: "alice"})
	time.Sleep(simcluster.PushSettles)
	if pushes := r.w.Providers.Received(r.devices[u]); pushes[len(pushes)-1].Badge != r.badge(u) {
		r.w.T.Fatalf("after %s: %s has the badge %d, want %d", after, u.name, pushes[len(pushes)-1].Badge, r.badge(u))
	}
}

// through causes a fault while notifications are under way.
func (r *modelRun) through(name string, fault func()) {
	r.act(12)
	r.log("%s", name)
	fault()
	r.act(4)
	r.check(name)
}

// delayAlert keeps an alert in memory past a checkpoint, and returns the node that has it.
func (r *modelRun) delayAlert(u *modelUser) string {
	name := client.DirectRoom("carol", u.name)
	u.rooms = append(u.rooms, name)
	r.send(&modelMessage{room: name, author: "carol"}) // the inbox stores the first
	time.Sleep(simcluster.PushSettles)
	refuseOnce(r.w, r.devices[u])
	r.send(&modelMessage{room: name, author: "carol"})
	time.Sleep(25 * time.Second)
	return inboxLeader(r.w, u.name)
}

func (r *modelRun) restore() {
	w := r.w
	r.check("the last messages of a backup") // it has no unfinished notifications
	archive := backup.Open(blob.Folder(w.T.TempDir()), nil)
	manifest, err := archive.Create(w.T.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
	ok(w.T, err)
	w.Replace()
	time.Sleep(15 * time.Second)
	if done, err := archive.Restore(w.T.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
		w.T.Fatalf("restore: %+v, %v", done, err)
	}
	time.Sleep(15 * time.Second)
}

func TestPushAgreesWithTheModel(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, func(w *simcluster.PushWorld) { w.Sync = true }, func(_ *testing.T, w *simcluster.PushWorld) {
		r := newModelRun(w)
		r.act(30)
		r.check("no fault")
		r.through("a failover", func() {
			node := r.delayAlert(pick(r, r.users[:3]...))
			w.Kill(node, r.random.IntN(100))
			r.act(4)
			w.Start(node)
		})
		r.through("a cut", func() {
			w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
			r.act(6)
			w.Net.Heal()
		})
		r.through("moves", func() {
			w.MoveDemoRoom(pick(r, modelGroups...), "fra")
			w.MoveInboxAway(pick(r, r.users...).name)
		})
		r.through("a restore", r.restore)
	})
}
