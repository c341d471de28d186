package loopback

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func publishFrame(id, content string) *wire.Frame {
	return &wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r", ClientMsgId: id, Kind: wire.Kind_KIND_MESSAGE, Content: content}}}
}

// firstFails is a backend that fails the first request of each batch, and counts the others.
type firstFails struct {
	relay.Backend
	overtaking atomic.Int64
}

func (*firstFails) Moment() uint64 { return 0 }

func (b *firstFails) Publish(c room.Command, _ uint64, done func(*wire.Ack, error)) {
	if c.ClientMsgID == "0" {
		done(nil, wire.Errorf(wire.CodeStale, "try again"))
		return
	}
	if c.Content == "batch" {
		b.overtaking.Add(1)
	}
	done(&wire.Ack{}, nil)
}

// Other calls use the session at the same time. None lets a batch continue past its failed request.
func TestBatchStopsAtRetryableFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(firstFails)
		p := newTestPool(t)
		p.cfg.CountCall = func(string) {}
		p.cfg.NewSession = func(c edge.Client, limits relay.Limits) *relay.Session {
			return relay.NewSession(relay.SessionConfig{
				Peer: c.Identity, Frames: c.Frames, Replies: c.Commands, Limits: limits, Backend: b, Admission: relay.NewAdmission(relay.AdmissionConfig{}),
			})
		}
		c := p.Vouched(edge.Identity{App: "demo", User: "shop", ActAs: true}, nil)
		var calls sync.WaitGroup
		for range 4 {
			calls.Go(func() {
				for range 20 {
					batch := make([]*wire.Frame, 200)
					for i := range batch {
						batch[i] = publishFrame(fmt.Sprint(i), "batch")
					}
					c.AskAll(t.Context(), batch)
					_, _ = c.Ask(t.Context(), publishFrame("single", "single"))
				}
			})
		}
		calls.Wait()
		if n := b.overtaking.Load(); n > 0 {
			t.Errorf("%d requests overtook a failed one of their batch", n)
		}
	})
}

func TestBatchStopsAtFullBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, _ := net.Pipe()
		s := &session{Session: client.NewSession(client.SessionConfig{Commands: ours, MaxUnsent: 1000, MaxFrame: wire.ClientFrame})}
		s.start(publishFrame("0", "blocks the writer"))
		synctest.Wait()
		large := strings.Repeat("x", 600)
		waits := s.startAll([]*wire.Frame{publishFrame("1", large), publishFrame("2", large), publishFrame("3", "small")})
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		for i, wait := range waits[1:] {
			if _, err := wait(ctx); wire.Code(err) != wire.CodeOverloaded {
				t.Errorf("request %d: got %v, want overloaded", i+2, err)
			}
		}
		_ = ours.Close()
	})
}

// scopeRecorder is a backend that records the scope of each command.
type scopeRecorder struct {
	firstFails
	scopes chan origin.Scope
}

func (b *scopeRecorder) Publish(c room.Command, _ uint64, done func(*wire.Ack, error)) {
	b.scopes <- origin.Of(c.Caller).Scope
	done(&wire.Ack{}, nil)
}

func TestEachCallHasItsOwnScope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &scopeRecorder{scopes: make(chan origin.Scope, 3)}
		p := newTestPool(t)
		p.cfg.CountCall = func(string) {}
		p.cfg.NewSession = func(c edge.Client, limits relay.Limits) *relay.Session {
			return relay.NewSession(relay.SessionConfig{
				Peer: c.Identity, Frames: c.Frames, Replies: c.Commands, Limits: limits, Backend: b, Admission: relay.NewAdmission(relay.AdmissionConfig{}),
			})
		}
		c := p.Vouched(edge.Identity{App: "demo", User: "shop", ActAs: true}, nil)
		c.AskAll(t.Context(), []*wire.Frame{publishFrame("1", "batch"), publishFrame("2", "batch")})
		_, _ = c.Ask(t.Context(), publishFrame("3", "single"))
		if first, second, single := <-b.scopes, <-b.scopes, <-b.scopes; first != second || single == first {
			t.Errorf("a batch has the scopes %q and %q, and the next call %q", first, second, single)
		}
	})
}
