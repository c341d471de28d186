package mesh_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// pushWorld is a cluster whose demo app sends to mock providers.
type pushWorld struct {
	*world
	providers *pushtest.Providers
	// server acts for all users, and gives none of them a session.
	server  *client.Client
	clients []*client.Client
	seen    map[string]int // by address, the notifications that expect has checked
}

// inPushWorld runs a test on a cluster with a node in each region. prepare may be nil.
func inPushWorld(t *testing.T, regions []string, prepare func(*pushWorld), test func(*testing.T, *pushWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &pushWorld{world: newWorld(t, regions...), providers: pushtest.New(), seen: map[string]int{}}
		w.before = func(n *nodeSetup) { n.Env.Transport = w.providers }
		if len(regions) == 1 {
			w.survive = geo.SurviveNone
		}
		if prepare != nil {
			prepare(w)
		}
		defer func() {
			for _, c := range w.clients {
				_ = c.Close()
			}
			w.stopAll()
		}()
		w.startAll()
		w.configure(w.providers.Setup())
		w.actAs = "*"
		w.server = w.connect("backend")
		w.actAs = ""
		test(t, w)
	})
}

var onePushNode = []string{"iad"}

// connect opens a session that fails over to any node.
func (w *pushWorld) connect(user string) *client.Client {
	c := w.dial(user, []int{0, 1, 2}[:min(3, len(w.peers))]...)
	w.clients = append(w.clients, c)
	return c
}

// pushCall calls an operation as a peer, and retries transient errors.
func pushCall[A, R any](w *pushWorld, p relay.Peer, op admin.Op[A, R], args A) (result R, err error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	answer, err := patient(ctx, func() ([]byte, error) { return w.first().Asked(ctx, p, op.Query(args)) })
	if err != nil {
		return result, err
	}
	return op.Decode(answer)
}

var pushBackend = relay.Peer{App: "demo", User: "backend", ActAs: true}

func (w *pushWorld) configure(change admin.PushChange) {
	w.t.Helper()
	_, err := pushCall(w, pushBackend, admin.ConfigurePush, admin.ConfigurePushArgs{App: "demo", Change: change})
	ok(w.t, err)
}

func (w *pushWorld) register(user, name string, d push.Device) push.Device {
	w.t.Helper()
	_, err := pushCall(w, relay.Peer{App: "demo", User: user}, admin.RegisterPush, admin.RegisterPushArgs{Device: name, Registration: pushtest.Registration(d)})
	ok(w.t, err)
	return d
}

// device registers a new device that is named after its provider.
func (w *pushWorld) device(user, provider string) push.Device {
	w.t.Helper()
	return w.register(user, provider, w.providers.NewDevice(provider))
}

func (w *pushWorld) expectDevices(user string, want ...string) {
	w.t.Helper()
	list, err := pushCall(w, pushBackend, admin.PushDevices, admin.PushDevicesArgs{User: user})
	ok(w.t, err)
	var got []string
	for _, d := range list.Devices {
		got = append(got, d.Device)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s has the devices %q, want %q", user, got, want)
	}
}

// as publishes a message for a user and returns its seq.
func (w *pushWorld) as(user string, m client.Message) uint64 {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
	defer cancel()
	m.ActAs = user
	ack, err := w.server.Publish(ctx, m)
	ok(w.t, err)
	return ack.Seq
}

// tell sends a direct message.
func (w *pushWorld) tell(from, to, text string) uint64 {
	w.t.Helper()
	return w.as(from, client.Message{Room: client.DirectRoom(from, to), Content: text})
}

// read marks a room as read up to its last message.
func (w *pushWorld) read(user, room string) {
	w.t.Helper()
	last, err := patient(w.t.Context(), func() (client.Event, error) { return w.server.Said(w.t.Context(), room, 0) })
	ok(w.t, err)
	w.as(user, client.ReadUpto(user, last))
}

func (w *pushWorld) mute(user, room string) {
	w.t.Helper()
	w.as(user, client.Marking(user, client.MarkMuted, client.Conversation{Room: room, MutedUntil: time.Now().Add(24 * time.Hour)}))
}

// expect waits, and then checks what a device has received since the last check.
func (w *pushWorld) expect(what string, wait time.Duration, d push.Device, want ...string) {
	w.t.Helper()
	time.Sleep(wait)
	var got []string
	for _, p := range w.providers.Received(d)[w.seen[d.Address]:] {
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
	w.seen[d.Address] += len(got)
	if !slices.Equal(got, want) {
		w.t.Errorf("%s: the %s device received %q, want %q", what, d.Provider, got, want)
	}
}

func (w *pushWorld) expectCode(what string, err error, code string) {
	w.t.Helper()
	if wire.Code(err) != code {
		w.t.Errorf("%s: got %v, want %s", what, err, code)
	}
}
