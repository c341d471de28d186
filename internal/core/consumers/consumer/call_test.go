package consumer

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

func TestOneAppCannotTakeAllSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, release := newGroup(t), make(chan struct{})
		var got recorder
		var running atomic.Int32
		r := g.start("n1", "bots", func(ctx context.Context, r Range) (Result, error) {
			if r.ID.App == "a" {
				running.Add(1)
				<-release
			}
			return got.handle(ctx, r)
		})
		r.mu.Lock()
		r.cfg.MaxPerApp = 2
		r.mu.Unlock()
		rooms := 2 * testLimits.MaxRooms
		for i := range rooms {
			g.send(numbered(i), "bots")
			synctest.Wait()
		}
		other := room.ID{App: "b", Room: "lobby"}
		g.send(other, "bots")
		synctest.Wait()
		got.want(t, other, 1)
		if n := running.Load(); n != 2 {
			t.Errorf("%d calls of one app run at once, want 2", n)
		}
		close(release)
		time.Sleep(5 * time.Minute)
		for i := range rooms {
			got.want(t, numbered(i), 1)
		}
	})
}

func TestLongCall(t *testing.T) {
	for name, drop := range map[string]func(*group, *Runner[struct{}]){
		"term ends":  func(g *group, _ *Runner[struct{}]) { g.elect("n2") },
		"room moves": func(_ *group, r *Runner[struct{}]) { r.Reset(1, lobby) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newGroup(t)
				var r *Runner[struct{}]
				var once sync.Once
				var cancelled atomic.Bool
				r = g.start("n1", "bots", func(ctx context.Context, events Range) (Result, error) {
					once.Do(func() {
						select {
						case <-r.Wake(events.Key):
							r.Advance(events.Key, 1)
						case <-ctx.Done():
						}
						<-ctx.Done()
						cancelled.Store(true)
					})
					return Result{}, context.Canceled
				})
				r.mu.Lock()
				r.cfg.CancelDropped = true
				r.mu.Unlock()
				g.send(lobby, "bots")
				time.Sleep(2 * testLimits.CheckpointInterval)
				g.send(lobby, "bots")
				time.Sleep(time.Second)
				if b := g.backlogs("bots"); len(b) != 1 || b[0].After != 1 || cancelled.Load() {
					t.Errorf("during the call: backlog %+v, cancelled: %v", b, cancelled.Load())
				}
				drop(g, r)
				time.Sleep(2 * testLimits.PollInterval)
				if !cancelled.Load() {
					t.Error("the call's context has not ended")
				}
			})
		})
	}
}

func TestPauseHoldsARoomThatAwaitsItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, release := newGroup(t), make(chan struct{})
		var got recorder
		r := g.start("n1", "bots", func(ctx context.Context, r Range) (Result, error) {
			<-release
			return got.handle(ctx, r)
		})
		r.mu.Lock()
		r.cfg.MaxConcurrent = 1
		r.mu.Unlock()
		for _, id := range []room.ID{numbered(0), lobby} {
			g.send(id, "bots")
			synctest.Wait()
		}
		resume := r.Pause(Key{1, lobby})
		close(release)
		time.Sleep(time.Minute)
		got.want(t, lobby)
		resume()
		synctest.Wait()
		got.want(t, lobby, 1)
	})
}
