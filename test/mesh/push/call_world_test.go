package push_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/turn/v5"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func enableCalls(w *simcluster.World) {
	w.AwaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
	w.AwaitProfiles()
	w.SetProfileSetting("calls=yes")
	time.Sleep(2 * time.Second)
}

// A callDevice is one device in one call.
type callDevice struct {
	*simcluster.World
	session  *client.Client
	room, id string
	seq      uint64
	status   atomic.Pointer[admin.CallStatus] // from follow
}

func newCallDevice(w *simcluster.World, c *client.Client, user, other string) *callDevice {
	return &callDevice{World: w, session: c, room: client.DirectRoom(user, other), id: rand.Text()}
}

func (d *callDevice) try(r admin.CallRequest) (admin.CallStatus, error) {
	ctx, cancel := context.WithTimeout(d.T.Context(), 5*time.Second)
	defer cancel()
	r.Device = cmp.Or(r.Device, d.id)
	return admin.SyncCall.Call(ctx, d.session, admin.SyncCallArgs{Room: d.room, Request: r})
}

// do makes a request, and checks the call's state and the device's side.
func (d *callDevice) do(action string, seq uint64, want string) admin.CallStatus {
	d.T.Helper()
	s, err := d.try(admin.CallRequest{Action: action, Seq: seq})
	if got := strings.TrimSpace(s.Call.State + " " + s.Side); got != want || err != nil {
		d.T.Errorf("%s %d: got %q, %v, want %q", action, seq, got, err, want)
	}
	return s
}

// follow sends heartbeats, and the device's ID as its signal, until the call or the session ends.
func (d *callDevice) follow(seq uint64) {
	d.seq = seq
	d.status.Store(new(admin.CallStatus))
	var loop sync.WaitGroup
	d.T.Cleanup(loop.Wait)
	loop.Go(func() {
		for d.T.Context().Err() == nil {
			s, err := d.try(admin.CallRequest{Action: "wait", Seq: seq, Version: d.status.Load().Version, Signal: d.id, SignalID: 1})
			if err != nil {
				time.Sleep(250 * time.Millisecond)
			} else if d.status.Store(&s); s.Call.State != "ringing" && s.Call.State != "active" {
				return
			}
		}
	})
}

// connectCall returns the media of a new call, through the caller's node.
func connectCall(from, to *callDevice) *callMedia {
	from.T.Helper()
	from.follow(from.do("start", 0, "ringing caller").Call.Seq)
	to.do("answer", from.seq, "active callee")
	to.follow(from.seq)
	time.Sleep(time.Second)
	return openMedia(from, to)
}

// callMedia is a pair of allocations in one relay.
type callMedia struct {
	*simcluster.World
	relays [2]admin.CallRelay
	ends   [2]net.PacketConn
}

func openMedia(from, to *callDevice) *callMedia {
	from.T.Helper()
	m, devices := &callMedia{World: from.World}, []*callDevice{from, to}
	for i, d := range devices {
		s := d.status.Load()
		if len(s.Relays) == 0 || s.Signal != devices[1-i].id {
			m.T.Fatalf("a device lacks a relay or the other's signal: %+v", s)
		}
		end, err := allocate(m.World, s.Relays[0])
		ok(m.T, err)
		m.relays[i], m.ends[i] = s.Relays[0], end
	}
	m.expectFlow("at first", true)
	return m
}

func allocate(w *simcluster.World, r admin.CallRelay) (net.PacketConn, error) {
	w.Next++
	socket := w.Net.Conn(fmt.Sprintf("10.0.%d.%d:9100", w.PeerIndex(r.Node), 10+w.Next))
	address := strings.TrimSuffix(strings.TrimPrefix(r.URLs[0], "turn:"), "?transport=udp")
	c, err := turn.NewClient(&turn.ClientConfig{TURNServerAddr: address, Conn: socket, Username: r.Username, Password: r.Credential})
	ok(w.T, err)
	ok(w.T, c.Listen())
	end, err := c.Allocate()
	w.T.Cleanup(func() {
		if err == nil {
			_ = end.Close()
		}
		c.Close()
		_ = socket.Close()
	})
	return end, err
}

func (m *callMedia) expectFlow(when string, want bool) {
	m.T.Helper()
	text, buffer := rand.Text(), make([]byte, 100)
	_, _ = m.ends[1].WriteTo([]byte("permit"), m.ends[0].LocalAddr())
	_, _ = m.ends[0].WriteTo([]byte(text), m.ends[1].LocalAddr())
	ok(m.T, m.ends[1].SetReadDeadline(time.Now().Add(time.Second)))
	if n, _, _ := m.ends[1].ReadFrom(buffer); (string(buffer[:n]) == text) != want {
		m.T.Errorf("%s: media flows: %v, want %v", when, !want, want)
	}
}

// expectStop checks that media ends within 2 s, and that the credentials end with it.
func (m *callMedia) expectStop(when string) {
	m.T.Helper()
	time.Sleep(2 * time.Second)
	m.expectFlow(when, false)
	for _, r := range m.relays {
		if _, err := allocate(m.World, r); err == nil {
			m.T.Errorf("%s: the old credentials still allocate", when)
		}
	}
}
