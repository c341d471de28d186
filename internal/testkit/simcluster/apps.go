package simcluster

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/wire"
)

// The texts of a deleted app, and of its successor with the same name.
const OldTenantText, NewTenantText = "b2xkIHRlbmFudCdzIHRleHQ", "bmV3IHRlbmFudCdzIHRleHQ"

var SuccessorKey = edge.Key{ID: "demo-2", App: "demo", Secret: []byte("the key of the successor, long enough")}

func (w *World) CreateSuccessor() error {
	app := directory.App{Name: "demo", Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: SuccessorKey.ID, Secret: SuccessorKey.Secret}}}
	_, err := admin.ImportApp.Call(w.T.Context(), Operating{w}, admin.ImportAppArgs{ID: rand.Text(), App: app})
	return err
}

func (w *World) DeleteDemo() (erase.Report, error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), 15*time.Second)
	defer cancel()
	return erase.App(ctx, Operating{w}, "demo")
}

// ExpectDemoPurged waits for the report that the app is purged, and then searches the disks.
func (w *World) ExpectDemoPurged() {
	w.T.Helper()
	for start := time.Now(); ; time.Sleep(time.Second) {
		list, err := admin.AppDeletions.Call(w.T.Context(), Operating{w}, admin.AppDeletionsArgs{App: "demo"})
		if len(list) > 0 && list[0].Purged {
			break
		}
		if time.Since(start) > time.Minute {
			w.T.Fatalf("the app is not purged: %+v, %v", list, err)
		}
	}
	if where := w.Found(OldTenantText); len(where) > 0 {
		w.T.Errorf("the app is reported as purged, but its text is in %q", where)
	}
}

func (w *World) ExpectOnlyNewText(node int, room string) {
	w.T.Helper()
	c := w.DialOf(SuccessorKey, "bob", node)
	defer c.Close()
	if texts, _ := w.History(c, room); !slices.Equal(texts, []string{NewTenantText}) {
		w.T.Errorf("room %s of the new app has %q", room, texts)
	}
}

func (w *World) CutOffNode(id string) {
	var others []string
	for _, p := range w.Peers {
		if p.ID != id {
			others = append(others, w.Host(p.ID))
		}
	}
	w.Net.Cut([]string{w.Host(id)}, others)
}

const StoredSecret = "sk-7Hq2vXw9LmN4pR8tYb3K"

// StartAll starts all nodes and waits for the feature level to rise.
func (w *World) StartAll() {
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	time.Sleep(15 * time.Second)
}

func (w *World) Store(node string) *appstore.Store { return w.Nodes[node].Node.Store() }

func (w *World) PutValue(node, name, value string) appstore.Info {
	w.T.Helper()
	info, err := w.Store(node).Put(w.T.Context(), "demo", name, []byte(value))
	OK(w.T, err)
	return info
}

// ExpectValue checks a value on all running nodes.
func (w *World) ExpectValue(name, want string) {
	w.T.Helper()
	for id := range w.Nodes {
		if got, _, err := w.Store(id).Get("demo", name); err != nil || string(got) != want {
			w.T.Errorf("%s has %d bytes (%.30q, %v) as %s, want %d (%.30q)", id, len(got), got, err, name, len(want), want)
		}
	}
}

// OpenApp returns the configuration of an open app with one key.
func OpenApp(key edge.Key) starling.App {
	return starling.App{Name: key.App, Open: true, Keys: []starling.AppKey{{ID: key.ID, Secret: base64.StdEncoding.EncodeToString(key.Secret)}}}
}

// Asker sends frames without the client library, which would not send some of them.
type Asker struct {
	T       *testing.T
	Conn    *quic.Conn
	stream  *quic.Stream
	Frames  *wire.Reader
	ID      uint64
	Welcome *wire.Welcome
	Said    *Words // everything that the node sent
}

// Words records what is written to it.
type Words struct {
	mu  sync.Mutex
	all strings.Builder
}

func (w *Words) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.Write(b)
}

func (w *Words) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all.String()
}

func (w *World) Asker(hello *wire.Hello) *Asker {
	w.T.Helper()
	conn := w.Raw()
	s, err := conn.OpenStreamSync(w.T.Context())
	OK(w.T, err)
	a := &Asker{T: w.T, Conn: conn, stream: s, Said: new(Words)}
	a.Frames = wire.NewReader(io.TeeReader(s, a.Said), wire.BulkFrame)
	go func() { // events
		if events, err := conn.AcceptUniStream(context.Background()); err == nil {
			_, _ = io.Copy(a.Said, events)
		}
	}()
	f := a.Ask(&wire.Frame{Body: &wire.Frame_Hello{Hello: hello}})
	if a.Welcome = f.GetWelcome(); a.Welcome == nil {
		w.T.Fatalf("not let in: %v", f)
	}
	return a
}

// Ask returns the response to a frame or, if there is none, to a Ping sent after it.
func (a *Asker) Ask(f *wire.Frame) *wire.Frame {
	a.T.Helper()
	a.ID += 2
	f.Id = a.ID
	b := wire.AppendMessage(nil, f)
	silent := f.GetUnfollow() != nil || f.GetSignal() != nil || f.GetAggregate() != nil
	if silent {
		b = wire.AppendMessage(b, &wire.Frame{Id: a.ID + 1, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}})
	}
	_, err := a.stream.Write(b)
	OK(a.T, err)
	for {
		answer, err := a.Frames.Frame()
		if err != nil {
			a.T.Fatalf("%v ends the session: %v", f, err)
		}
		if answer.Id == a.ID || silent && answer.Id == a.ID+1 {
			return answer
		}
	}
}

// AddKey creates a key, and waits until all nodes have it.
func (w *World) AddKey(app, id string) edge.Key {
	keys, err := admin.PutAppKey.Decode(w.ConsoleOperate("apps.keys.put", rand.Text(), app, id))
	OK(w.T, err)
	time.Sleep(time.Second)
	return edge.Key{ID: id, App: app, Secret: []byte(keys[0].Secret)}
}

// Come connects a demo app user to a node, if it is admitted within a few seconds.
func (w *World) Come(user string, node int) *client.Client {
	w.Next++
	host := fmt.Sprintf("10.0.%d.%d", node, 10+w.Next)
	tr := &quic.Transport{Conn: w.Net.Conn(host + ":9000")}
	w.T.Cleanup(func() { _ = tr.Close() })
	ctx, cancel := context.WithTimeout(w.T.Context(), 3*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, w.ClientConfig(w.Key, user, tr, func() string { return host }, node))
	if err != nil {
		return nil
	}
	return c
}

const (
	TrollID       = "7d1f0c52-9b3e-4a67-8c15-e2f4a6b8d093"
	SuspendedText = "the user is suspended from this app"
)

func (w *World) SetSuspended(user string, suspended bool) {
	w.T.Helper()
	_, err := OperateOn(w, w.Peers[0].ID, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: user, Undo: !suspended})
	OK(w.T, err)
}

// UsageOf returns an app's usage as a node reports it.
func (w *World) UsageOf(node, app string) (u usagereport.Row) {
	w.T.Helper()
	var is []usagereport.Row
	if err := w.Ask(node, "apps.usage", &is, time.Now().UTC().Format(time.DateOnly), app); err != nil || len(is) > 1 {
		w.T.Fatalf("%+v, %v", is, err)
	}
	if len(is) == 1 {
		u = is[0]
	}
	return u
}

// InProduction runs a test on a cluster with the production limits.
func InProduction(t *testing.T, regions []string, test func(*testing.T, *FunctionWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := PrepareFunctionWorld(t, regions...)
		before := w.Before
		w.Before = func(n *NodeSetup) { before(n); n.Config.Limits = starling.Production }
		w.TokenLife, w.Survive = time.Hour, geo.SurviveNone
		defer w.Close()
		w.StartAll()
		time.Sleep(5 * time.Second) // for the feature level
		test(t, w)
	})
}

func (w *FunctionWorld) BackendClient() *client.Client {
	w.ActAs = "*"
	defer func() { w.ActAs = "" }()
	return w.User("server", 0)
}

// Invitation returns the message that invites a user to a room.
func Invitation(room, user string) client.Message {
	return client.Message{Room: room, Kind: client.KindInvite, ID: "invite-" + user, Detail: &client.Detail{Subject: user}}
}

// FillRevocationLog revokes and suspends n users of an app who never connect.
func (w *World) FillRevocationLog(app string, n int) {
	w.T.Helper()
	var entries []entry.Entry
	now := time.Now().UnixMilli()
	for i := range n {
		user := fmt.Sprint("absent-", i)
		entries = append(entries, entry.OfRevocation(directory.Expel(app, user, now, now+OneDay.Milliseconds())), entry.OfSuspension(directory.NewSuspension(user, now, false)))
	}
	for batch := range slices.Chunk(entries, entry.MaxBatch) {
		OperateFirst(w, admin.RestoreRevocationLog, admin.RestoreRevocationLogArgs{App: app, Entries: entry.Encode(batch)})
	}
}
