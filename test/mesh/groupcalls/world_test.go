package groupcalls_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/call/calltest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

var oneNode, twoPoPs, threePoPs = []string{"fra"}, []string{"fra", "iad"}, []string{"fra", "iad", "lhr"}

// world is a cluster whose app has calls.
type world struct {
	*simcluster.World
	backend *client.Client
	sockets int
	// cleanups run before the nodes stop.
	cleanups []func()
}

func inWorld(t *testing.T, regions []string, test func(*testing.T, *world)) {
	t.Parallel()
	runWorld(t, regions, nil, test)
}

func runWorld(t *testing.T, regions []string, before func(*simcluster.NodeSetup), test func(*testing.T, *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{World: simcluster.NewWorld(t, regions...)}
		w.Before = before
		if len(regions) == 1 {
			w.Survive = geo.SurviveNone
		}
		defer w.StopAll()
		defer w.cleanUp()
		w.StartAll()
		w.AwaitDirectory("level 7", func(s *directory.State) bool { return s.Level() >= directory.LevelRelease07 })
		w.set("calls=yes")
		w.ActAs = "*"
		w.backend = w.connect("backend", 0)
		w.ActAs = ""
		test(t, w)
	})
}

// set changes a setting of the app, and waits until all nodes have it.
func (w *world) set(setting string) {
	w.T.Helper()
	_, err := w.First().Operate(w.T.Context(), "apps.set", rand.Text(), "demo", setting)
	ok(w.T, err)
	time.Sleep(time.Second)
}

func (w *world) connect(user string, nodes ...int) *client.Client {
	return w.closeAtEnd(w.Dial(user, nodes...))
}

func (w *world) closeAtEnd(c *client.Client) *client.Client {
	w.cleanups = append(w.cleanups, func() { _ = c.Close() })
	return c
}

// createRoom creates a private room of the user "owner", and returns that user's session.
func (w *world) createRoom(name string, members ...string) *client.Client {
	w.T.Helper()
	owner := w.connect("owner", 0)
	simcluster.CreateGroup(w.T, w.backend, owner, name, members...)
	return owner
}

func (w *world) metric(node, name string) int {
	return int(simcluster.Value(w.T, simcluster.Scrape(w.Nodes[node].Node), "starling_"+name))
}

func (w *world) ask(c *client.Client, room string, r admin.GroupCallRequest) (admin.GroupCallStatus, error) {
	ctx, cancel := context.WithTimeout(w.T.Context(), 15*time.Second)
	defer cancel()
	return admin.SyncGroupCall.Call(ctx, c, admin.SyncGroupCallArgs{Room: room, Request: r})
}

// expectUsers checks whom a watcher sees in a room's call.
func (w *world) expectUsers(c *client.Client, room string, want ...string) admin.GroupCallStatus {
	w.T.Helper()
	s, err := w.ask(c, room, admin.GroupCallRequest{Action: "get"})
	var got []string
	for _, p := range s.Participants {
		got = append(got, p.User)
	}
	slices.Sort(got)
	if err != nil || !slices.Equal(got, want) || (s.Call.Seq == 0) != (len(want) == 0) {
		w.T.Errorf("call %d has %v, want %v: %v", s.Call.Seq, got, want, err)
	}
	return s
}

// expectRefusal checks that a join fails with a code.
func (w *world) expectRefusal(c *client.Client, room, code string) *wire.Error {
	w.T.Helper()
	media := calltest.New(w.T)
	defer media.Close()
	s, err := w.ask(c, room, admin.GroupCallRequest{Action: "join", Device: rand.Text(), Offer: media.Offer()})
	if err == nil || wire.Code(err) != code {
		w.T.Fatalf("a join in %s gave %+v, %v, want %s", room, s.Participants, err, code)
	}
	return wire.AsError(err)
}

// A participant is one device in a call. Like the SDK, it repeats waits until it has left.
type participant struct {
	*calltest.Client
	w                  *world
	user, room, device string
	id                 uint32
	relay              admin.CallRelay
	session            atomic.Pointer[client.Client]
	muted, screen      atomic.Bool
	status             atomic.Pointer[admin.GroupCallStatus]
	stopWaits          func()
}

// join connects a user to a node, and joins a room's call there.
func (w *world) join(user, room string, node int) *participant {
	w.T.Helper()
	return w.joinWith(w.connect(user, node), user, room)
}

func (w *world) joinWith(c *client.Client, user, room string) *participant {
	w.T.Helper()
	p := &participant{Client: calltest.New(w.T), w: w, user: user, room: room, device: rand.Text()}
	p.session.Store(c)
	s, err := w.ask(c, room, admin.GroupCallRequest{Action: "join", Device: p.device, Offer: p.Offer()})
	if err != nil || s.Self == 0 {
		w.T.Fatalf("%s cannot join: %+v, %v", user, s, err)
	}
	p.id, p.relay = s.Self, s.Relay
	p.status.Store(&s)
	ctx, cancel := context.WithCancel(w.T.Context())
	var waits sync.WaitGroup
	waits.Go(func() { p.repeatWaits(ctx) })
	p.stopWaits = func() {
		cancel()
		waits.Wait()
	}
	w.cleanups = append(w.cleanups, p.Close, p.stopWaits)
	ok(w.T, w.connectMedia(p.Client, s))
	return p
}

func (w *world) connectMedia(media *calltest.Client, s admin.GroupCallStatus) error {
	w.sockets++
	ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
	defer cancel()
	return media.Connect(ctx, calltest.Relay{
		Conn:     w.Net.Conn(fmt.Sprintf("10.0.%d.250:%d", w.PeerIndex(s.Relay.Node), 20000+w.sockets)),
		Addr:     strings.TrimSuffix(strings.TrimPrefix(s.Relay.URLs[0], "turn:"), "?transport=udp"),
		Username: s.Relay.Username, Password: s.Relay.Credential,
	}, s.Answer)
}

func (p *participant) request(action string) admin.SyncGroupCallArgs {
	r := admin.GroupCallRequest{Action: action, Device: p.device, Muted: p.muted.Load(), Screen: p.screen.Load()}
	return admin.SyncGroupCallArgs{Room: p.room, Request: r}
}

func (p *participant) repeatWaits(ctx context.Context) {
	for ctx.Err() == nil && p.status.Load().Left == "" {
		args := p.request("wait")
		args.Request.Version = p.status.Load().Version
		s, err := admin.SyncGroupCall.Call(ctx, p.session.Load(), args)
		if err != nil {
			simcluster.Rest(ctx, 250*time.Millisecond)
			continue
		}
		p.status.Store(&s)
	}
}

// do makes one request with the participant's current wishes.
func (p *participant) do(action string) admin.GroupCallStatus {
	p.w.T.Helper()
	s, err := admin.SyncGroupCall.Call(p.w.T.Context(), p.session.Load(), p.request(action))
	ok(p.w.T, err)
	return s
}

func (p *participant) expectLeft(want string) {
	p.w.T.Helper()
	if got := p.status.Load().Left; got != want {
		p.w.T.Errorf("%s has left with %q, want %q", p.user, got, want)
	}
}

// expectHearing lets all speak for a moment, and checks who hears whom. In want, "ann:bob,cy" means that
// ann hears those two. There are at most four speakers, because each hears three.
func (w *world) expectHearing(want string, all ...*participant) {
	w.T.Helper()
	if got := hearing(all...); got != want {
		w.T.Errorf("they hear %q, want %q", got, want)
	}
}

func hearing(all ...*participant) string {
	var recordings []func() []calltest.Packet
	for _, p := range all {
		recordings = append(recordings, p.Record())
		p.Speak(calltest.Loud)
	}
	time.Sleep(400 * time.Millisecond)
	for _, p := range all {
		p.Speak(0)
	}
	time.Sleep(200 * time.Millisecond)
	var parts []string
	for i, stop := range recordings {
		packets := stop()
		var heard []string
		for _, p := range all {
			if slices.ContainsFunc(packets, func(packet calltest.Packet) bool { return packet.Source == p.id }) {
				heard = append(heard, p.user)
			}
		}
		parts = append(parts, all[i].user+":"+strings.Join(heard, ","))
	}
	return strings.Join(parts, " ")
}
