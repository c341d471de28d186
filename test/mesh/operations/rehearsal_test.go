package operations_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// outside is everything beyond a cluster. It records each HTTP request and each change of the bucket.
type outside struct {
	blob.Store
	mu      sync.Mutex
	effects []string
}

func (o *outside) record(effect string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.effects = append(o.effects, effect)
}

// take returns the distinct effects since the last call.
func (o *outside) take() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := slices.Compact(simcluster.Sorted(o.effects))
	o.effects = nil
	return all
}

func (o *outside) Put(ctx context.Context, name string, data []byte) error {
	o.record("bucket")
	return o.Store.Put(ctx, name, data)
}

func (o *outside) Delete(ctx context.Context, name string) error {
	o.record("bucket")
	return o.Store.Delete(ctx, name)
}

// rehearsalWorld has an app that uses each feature with an outgoing effect.
type rehearsalWorld struct {
	*simcluster.FunctionWorld
	push    *simcluster.PushWorld
	outside *outside
}

func startRehearsalWorld(t *testing.T) *rehearsalWorld {
	w := &rehearsalWorld{FunctionWorld: simcluster.PrepareFunctionWorld(t, "fra", "fra")}
	w.push = &simcluster.PushWorld{World: w.World, Providers: pushtest.New()}
	w.Web.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	useWeb := w.Before
	w.outside = &outside{Store: w.UseBucket("")}
	useBucket := w.Before
	w.Survive, w.Before = geo.SurviveNone, func(n *simcluster.NodeSetup) {
		useWeb(n)
		useBucket(n)
		n.DialMail = func(ctx context.Context, addr string, useTLS bool) (net.Conn, error) {
			w.outside.record(addr)
			return w.Mail.Dial(ctx, addr, useTLS)
		}
		web := n.Env.Transport
		n.OpenBucket = func(_, _ string) (blob.Store, error) { return w.outside, nil }
		n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
			w.outside.record(r.URL.Host)
			if strings.HasSuffix(r.URL.Host, "apple.com") {
				return w.push.Providers.RoundTrip(r)
			}
			return web.RoundTrip(r)
		})
	}
	w.StartAll()
	return w
}

func (w *rehearsalWorld) setUpEffects() {
	w.push.Configure(w.push.Providers.Setup())
	w.push.Device("bob", "apns")
	w.SetUpMissedMail(time.Minute)
	w.VerifyEmails("bob")
	w.PutBot(admin.Bot{Name: "helper"})
	w.Deploy("echo", pausedFunction)
	hooks := []directory.Hook{
		{Name: "crm", Kind: directory.Webhook}, {Name: "check", Kind: directory.BeforeSend, WithinMs: 2000},
	}
	for _, h := range hooks {
		h.URL, h.Secrets = "https://"+h.Name+".example.com/", [][]byte{[]byte(rand.Text() + rand.Text())}
		w.PutHook(h.Name, h)
	}
	settings := directory.Settings{LinkPreviews: true}
	w.MustChange(directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: settings}})
}

// provoke does through a node what causes each effect, and waits for them.
func (w *rehearsalWorld) provoke(node int) {
	alice := w.Dial("alice", node)
	defer alice.Close()
	w.Post(alice, client.Message{Room: client.DirectRoom("alice", "bob"), Content: "hello"})
	w.Post(alice, client.Message{Room: "desk", Content: "@helper hello"})
	w.Post(alice, client.Message{Room: "desk", Content: "ping"})
	file, _ := w.SendLabeled(alice, "album", rand.Text())
	w.ExpectFile(alice, "album", file)
	link := admin.LinkPreviewArgs{Room: "album", Link: "https://news.example.com/" + rand.Text()}
	link.Seq = w.Post(alice, client.Message{Room: link.Room, Content: link.Link})
	_, _ = admin.LinkPreview.Call(w.T.Context(), alice, link) // only its request matters
	time.Sleep(130 * time.Second)                             // longer than the interval of the function
}

// heads returns the number of events in the rooms to which a schedule writes.
func (w *rehearsalWorld) heads() [2]int {
	alice := w.Dial("alice", 0)
	defer alice.Close()
	return [2]int{len(w.Events(alice, "board")), len(w.Events(alice, "ticks"))}
}

func (w *rehearsalWorld) expectEffects(when string, want []string) {
	w.T.Helper()
	if got := w.outside.take(); !slices.Equal(got, want) {
		w.T.Errorf("%s, the cluster has reached %q, want %q", when, got, want)
	}
}

// backUpProduction returns a backup with one scheduled message that is due soon, and the effects
// of a cluster in use.
func (w *rehearsalWorld) backUpProduction(archive *backup.Archive) (*backup.Manifest, []string) {
	w.setUpEffects()
	w.outside.take() // the test mail
	w.provoke(0)
	alice := w.Dial("alice", 0)
	defer alice.Close()
	w.Say(alice, "board", "first", 1)
	for _, delay := range []time.Duration{time.Second, 3 * time.Minute} {
		w.Post(alice, client.Later("alice", client.Message{Room: "board", Content: "later"}, time.Now().Add(delay)))
	}
	time.Sleep(10 * time.Second)
	m := w.MustBackUp(archive)
	w.SendLabeled(alice, "album", "newer than the backup")
	effects := w.outside.take()
	if len(effects) != 7 {
		w.T.Fatalf("production has reached %q, want APNs, SMTP, the model, two hooks, the link and the bucket", effects)
	}
	return m, effects
}

func TestRehearsalHasNoOutgoingEffects(t *testing.T) {
	t.Parallel()
	archive, ofSpare := backup.Open(blob.Folder(t.TempDir()), nil), backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := startRehearsalWorld(t)
		defer w.Close()
		m, effects := w.backUpProduction(archive)
		cluster := func() simcluster.Operated { return simcluster.Operated{TestNode: w.First()} }
		o := backup.RestoreOptions{Rehearse: true}
		o.Starting = func(backup.Effects) { t.Error("a rehearsal starts something") }
		if _, err := archive.Restore(t.Context(), cluster(), m, o); wire.Code(err) != wire.CodeConflict {
			t.Errorf("a rehearsal in production returns %v", err)
		}

		w.Replace() // with the same secret and bucket
		time.Sleep(15 * time.Second)
		w.outside.take()
		for range 2 { // as after an interruption
			w.MustRestore(archive, m, o)
		}
		heads := w.heads()
		w.provoke(0)
		w.StopAll()
		w.StartAll()
		w.provoke(1)
		w.expectEffects("during the rehearsal", nil)
		if now := w.heads(); now != heads {
			t.Errorf("schedules have written to their rooms: the heads %v became %v", heads, now)
		}
		if findings := w.Diagnose("fra-2").Findings; len(findings) != 1 || findings[0].Code != "rehearsal" {
			t.Errorf("doctor reports %+v", findings)
		}
		if _, err := archive.Create(t.Context(), cluster(), backup.CreateOptions{}); err == nil {
			t.Error("the rehearsal has written to production's archive")
		}
		w.MustBackUp(ofSpare)
		m = w.MustBackUp(ofSpare)

		simcluster.OperateFirst(w.World, admin.EndRehearsal, admin.NoArgs{})
		for _, f := range w.Diagnose("fra-2").Findings {
			if f.Code == "webhook_failing" {
				t.Errorf("the rehearsal counts against a healthy webhook: %+v", f)
			}
		}
		w.provoke(0)
		w.expectEffects("after the rehearsal", effects)
		if now := w.heads(); now[0] != heads[0]+1 {
			t.Errorf("the board has %d events, want the scheduled one after %d", now[0], heads[0])
		}

		w.Replace()
		time.Sleep(15 * time.Second)
		var announced []backup.Effects
		w.MustRestore(ofSpare, m, backup.RestoreOptions{Starting: func(e backup.Effects) {
			if announced = append(announced, e); !w.First().Directory().Restoring("demo") {
				t.Error("the effects are announced after their start")
			}
		}})
		want := backup.Effects{PushDevices: 1, Webhooks: 2, Bots: 1, Functions: 1, ScheduledMessages: 1, EmailRelays: 1}
		if !slices.Equal(announced, []backup.Effects{want}) {
			t.Errorf("the restore announces %+v, want %+v", announced, want)
		}
		w.provoke(0)
		w.expectEffects("after a restore of the rehearsal's backup", effects)
	})
}

func TestUndeleteSucceedsOrFails(t *testing.T) {
	t.Parallel()
	withArchive(t, false, func(t *testing.T, w *simcluster.FunctionWorld, archive *backup.Archive) {
		alice := w.User("alice", 0)
		start := time.Now()
		time.Sleep(15 * time.Second)
		simcluster.Say(t, alice, client.Message{Room: "contracts", Kind: client.KindCreate, Access: client.AccessOpen})
		w.Say(alice, "contracts", "signed", 1)
		m := w.MustBackUp(archive)
		simcluster.Say(t, alice, client.Message{Room: "contracts", Kind: client.KindDelete})
		simcluster.CloseAll(alice)
		o := backup.RestoreOptions{Undelete: "contracts"}
		for _, wait := range []time.Duration{0, 12 * time.Minute} { // before and after the room's removal
			time.Sleep(wait)
			w.MustBackUp(archive)
			_, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, o)
			if err == nil || !strings.Contains(err.Error(), "in a new cluster") || w.First().Directory().Restoring("demo") {
				t.Errorf("after %v, the cluster that has deleted the room returns %v", wait, err)
			}
		}

		w.Replace()
		time.Sleep(15 * time.Second)
		tooEarly := backup.RestoreOptions{Undelete: "contracts", Until: start, Rehearse: true}
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, tooEarly)
		if err != nil || done.Failures != 1 {
			t.Errorf("a restore to a time before the room returns %+v, %v", done, err)
		}
		w.MustRestore(archive, m, backup.RestoreOptions{}) // it leaves the room out
		w.MustRestore(archive, m, o)
		time.Sleep(12 * time.Minute)
		expectRoomTexts(w.World, w.Key, "contracts", "", "signed 1")
	})
}

func TestRestoreRefusesUnchosenEffects(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := startRehearsalWorld(t)
		defer w.Close()
		m, _ := w.backUpProduction(archive)
		o := backup.RestoreOptions{RefuseEffects: true}
		w.MustRestore(archive, m, o) // the original cluster starts nothing new

		w.Replace()
		time.Sleep(15 * time.Second)
		w.outside.take()
		before, _ := w.First().Directory().App("demo")
		_, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, o)
		want := backup.Effects{PushDevices: 1, Webhooks: 2, Bots: 1, Functions: 1, ScheduledMessages: 1, EmailRelays: 1}
		if refusal, refused := errors.AsType[*backup.EffectsError](err); !refused || refusal.Effects != want {
			t.Errorf("Restore returns %+v, want a refusal with %+v", refusal, want)
		}
		if got, err := archive.Effects(t.Context(), m, o); err != nil || got != want {
			t.Errorf("Effects = %+v, %v; want %+v", got, err, want)
		}
		time.Sleep(5 * time.Minute) // the scheduled message is due
		w.expectEffects("after the refusal", nil)
		if after, _ := w.First().Directory().App("demo"); after.Digest() != before.Digest() {
			t.Errorf("the refused restore has changed the app to %+v", after)
		}
		w.MustRestore(archive, m, backup.RestoreOptions{Rehearse: true})
		w.MustRestore(archive, m, o) // the cluster still rehearses
	})
}
