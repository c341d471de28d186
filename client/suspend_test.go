package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func (w *fakeCluster) connections() (open, dialed int) {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.sessions), len(w.dialed)
}

func TestSuspendAndResume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		c := w.dial()
		w.addMessages("r", "old")
		s, err := c.Room("r").Subscribe(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		c.Suspend()
		c.Suspend()
		w.addMessages("r", "missed")
		c.Send(t.Context(), Message{Room: "r", Content: "waited"}, func(Ack, error) {})
		<-time.After(time.Hour)
		if open, dialed := w.connections(); open != 0 || dialed != 1 {
			t.Fatalf("a suspended client has %d connections after %d attempts", open, dialed)
		}
		c.Resume()
		c.Resume()
		for _, want := range []string{"missed", "waited"} {
			if e, err := s.Next(t.Context()); err != nil || e.Content != want {
				t.Fatalf("got %q (%v), want %q", e.Content, err, want)
			}
		}
		if node, _ := c.Node(); node != "a:1" || c.Ends() != (Ends{}) {
			t.Errorf("the client is at %s after %+v: a suspension is no failure of its node", node, c.Ends())
		}
		c.Suspend()
		c.Close()
		if _, err := s.Next(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
		c.Suspend() // returns on a closed client
	})
}

func TestSuspendInterruptsDial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		hang := make(chan struct{}, 1)
		c, err := dial(t.Context(), Config{Addrs: []string{"a:1", "b:1"}, Token: token}, func(ctx context.Context, addr string) (*conn, error) {
			select {
			case <-hang:
				<-ctx.Done()
				return nil, ctx.Err()
			default:
				return w.connect(ctx, addr)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		hang <- struct{}{}
		w.cutAll()
		<-time.After(reconnectMax)
		start := time.Now()
		c.Suspend()
		if open, _ := w.connections(); len(hang) != 0 || open != 0 || time.Since(start) != 0 {
			t.Fatalf("Suspend took %v and left %d connections", time.Since(start), open)
		}
		c.Resume()
		if _, err := c.Room("r").Send(t.Context(), "back"); err != nil {
			t.Error(err)
		}
	})
}
