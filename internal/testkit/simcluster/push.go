package simcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Pushes records the notifications that a push sender received, and from which webhook.
type Pushes struct {
	Mu  sync.Mutex
	All []string
}

func (p *Pushes) RoundTrip(r *http.Request) (*http.Response, error) {
	var e struct {
		Type string
		Data struct {
			Room, User, Content, To string
			Badge                   int
		}
	}
	body, err := io.ReadAll(r.Body)
	if err == nil {
		err = json.Unmarshal(body, &e)
	}
	if err != nil {
		return nil, err
	}
	p.Mu.Lock()
	defer p.Mu.Unlock()
	p.All = append(p.All, fmt.Sprintf("%s %s in %s: %s, to %s, %d", r.URL.Path, e.Type, e.Data.Room, e.Data.Content, e.Data.To, e.Data.Badge))
	return httptest.NewRecorder().Result(), nil
}

// Took returns the notifications since the last call.
func (p *Pushes) Took() []string {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	all := p.All
	p.All = nil
	return all
}

// Alert subscribes the demo app to all events and to offline notifications.
func (w *World) Alert() {
	for _, h := range []directory.Hook{{Name: "push", Events: []string{"offline"}}, {Name: "all"}} {
		h.Kind, h.URL, h.Secrets, h.Since = directory.Webhook, "https://example.com/"+h.Name, [][]byte{[]byte("0123456789abcdef0123456789abcdef")}, time.Now().UnixMilli()
		w.PutHook(h.Name, h)
	}
}

// PushSettles is long enough for the pace of a device and of a room's inbox updates.
const PushSettles = 5 * time.Second

// PushWorld is a cluster whose demo app sends to mock providers.
type PushWorld struct {
	*World
	Providers *pushtest.Providers
	// Server acts for all users, and gives none of them a session.
	Server  *client.Client
	Clients []*client.Client
	Seen    map[string]int // by address, the notifications that expect has checked
}

// InPushWorld runs a test on a cluster with a node in each region. prepare may be nil.
func InPushWorld(t *testing.T, regions []string, prepare func(*PushWorld), test func(*testing.T, *PushWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &PushWorld{World: NewWorld(t, regions...), Providers: pushtest.New(), Seen: map[string]int{}}
		w.Before = func(n *NodeSetup) { n.Env.Transport = w.Providers }
		if len(regions) == 1 {
			w.Survive = geo.SurviveNone
		}
		if prepare != nil {
			prepare(w)
		}
		defer func() {
			for _, c := range w.Clients {
				_ = c.Close()
			}
			w.StopAll()
		}()
		w.StartAll()
		w.Configure(w.Providers.Setup())
		w.SetProfileSetting("recall=0") // users delete messages whose notifications have long been sent
		w.ActAs = "*"
		w.Server = w.Connect("backend")
		w.ActAs = ""
		test(t, w)
	})
}

var OnePushNode, SixPushNodes = []string{"iad"}, slices.Repeat([]string{"iad"}, 6)

// WithOneReplica gives each node a group to itself, so that most reads need another node.
func WithOneReplica(w *PushWorld) {
	w.Survive = geo.SurviveNone
	w.Before = func(n *NodeSetup) { n.Env.Transport, n.Config.GroupsPerRegion = w.Providers, len(w.Peers) }
}

// Connect opens a session that fails over to any node.
func (w *PushWorld) Connect(user string) *client.Client {
	c := w.Dial(user, []int{0, 1, 2}[:min(3, len(w.Peers))]...)
	w.Clients = append(w.Clients, c)
	return c
}

// PushCall calls an operation as a peer, and retries transient errors.
func PushCall[A, R any](w *PushWorld, p relay.Peer, op admin.Op[A, R], args A) (result R, err error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	answer, err := patient(ctx, func() ([]byte, error) { return w.First().Asked(ctx, p, op.Query(args)) })
	if err != nil {
		return result, err
	}
	return op.Decode(answer)
}

var PushBackend = relay.Peer{App: "demo", User: "backend", ActAs: true}

func (w *PushWorld) Configure(change admin.PushChange) {
	w.T.Helper()
	_, err := PushCall(w, PushBackend, admin.ConfigurePush, admin.ConfigurePushArgs{App: "demo", Change: change})
	OK(w.T, err)
}

func (w *PushWorld) Register(user, name string, d push.Device) push.Device {
	w.T.Helper()
	_, err := PushCall(w, relay.Peer{App: "demo", User: user}, admin.RegisterPush, admin.RegisterPushArgs{Device: name, Registration: pushtest.Registration(d)})
	OK(w.T, err)
	return d
}

// Device registers a new device that is named after its provider.
func (w *PushWorld) Device(user, provider string) push.Device {
	w.T.Helper()
	return w.Register(user, provider, w.Providers.NewDevice(provider))
}

func (w *PushWorld) ExpectDevices(user string, want ...string) {
	w.T.Helper()
	list, err := PushCall(w, PushBackend, admin.PushDevices, admin.PushDevicesArgs{User: user})
	OK(w.T, err)
	var got []string
	for _, d := range list.Devices {
		got = append(got, d.Device)
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("%s has the devices %q, want %q", user, got, want)
	}
}

// As publishes a message for a user and returns its seq.
func (w *PushWorld) As(user string, m client.Message) uint64 {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), 2*time.Minute)
	defer cancel()
	m.ActAs = user
	ack, err := w.Server.Publish(ctx, m)
	OK(w.T, err)
	return ack.Seq
}

// Tell sends a direct message.
func (w *PushWorld) Tell(from, to, text string) uint64 {
	w.T.Helper()
	return w.As(from, client.Message{Room: client.DirectRoom(from, to), Content: text})
}

// Read marks a room as read up to its last message.
func (w *PushWorld) Read(user, room string) {
	w.T.Helper()
	last, err := patient(w.T.Context(), func() (client.Event, error) { return w.Server.Said(w.T.Context(), room, 0) })
	OK(w.T, err)
	w.As(user, client.ReadUpto(user, last))
}

func (w *PushWorld) Mute(user, room string) {
	w.T.Helper()
	w.As(user, client.Marking(user, client.MarkMuted, client.Conversation{Room: room, MutedUntil: time.Now().Add(24 * time.Hour)}))
}

// Expect waits, and then checks what a device has received since the last check.
func (w *PushWorld) Expect(what string, wait time.Duration, d push.Device, want ...string) {
	w.T.Helper()
	time.Sleep(wait)
	var got []string
	for _, p := range w.Providers.Received(d)[w.Seen[d.Address]:] {
		text := fmt.Sprintf("%s: %s (%d)", p.Title, p.Body, p.Badge)
		if p.Clear && p.Room == "" {
			text = fmt.Sprintf("badge (%d)", p.Badge)
		} else if p.Clear {
			text = fmt.Sprintf("clear (%d)", p.Badge)
		} else if p.Quiet {
			text = "quiet " + text
		}
		got = append(got, text)
	}
	w.Seen[d.Address] += len(got)
	if !slices.Equal(got, want) {
		w.T.Errorf("%s: the %s device received %q, want %q", what, d.Provider, got, want)
	}
}

func (w *PushWorld) ExpectCode(what string, err error, code string) {
	w.T.Helper()
	if wire.Code(err) != code {
		w.T.Errorf("%s: got %v, want %s", what, err, code)
	}
}
