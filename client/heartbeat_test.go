package client

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// A heartbeatTest is a client of a fakeCluster in virtual time.
type heartbeatTest struct {
	*testing.T
	w *fakeCluster
	c *Client
}

func runHeartbeatTest(t *testing.T, name string, interval time.Duration, run func(heartbeatTest)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newFakeCluster(t)
			c, err := dial(t.Context(), Config{Addrs: []string{"a:1", "b:1"}, Token: token, Heartbeat: interval}, w.connect)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			run(heartbeatTest{t, w, c})
		})
	})
}

func (h heartbeatTest) subscribe() { follow(h.T, h.c, 0) }

// receive pushes n events, each after a pause.
func (h heartbeatTest) receive(n int, pause time.Duration) {
	for range n {
		time.Sleep(pause)
		h.w.addMessages("r", "text")
	}
	synctest.Wait()
}

// ask sends a request that the node never answers.
func (h heartbeatTest) ask() {
	h.w.mu.Lock()
	h.w.publish = func(*wire.Publish) (*wire.Error, cut) { return nil, ignore }
	h.w.mu.Unlock()
	request := &wire.Frame{Body: &wire.Frame_Publish{Publish: &wire.Publish{Room: "r"}}}
	h.c.current().session.Call(request, func(*wire.Frame, error) {})
}

func TestPingsPerMinute(t *testing.T) {
	idle := func(h heartbeatTest) { h.subscribe(); time.Sleep(time.Minute) }
	for _, test := range []struct {
		name      string
		heartbeat time.Duration
		minute    func(heartbeatTest)
		want      int
	}{
		{"idle", 0, idle, 6},
		{"no subscription", 0, func(h heartbeatTest) { time.Sleep(time.Minute) }, 6},
		{"rare events", 0, func(h heartbeatTest) { h.subscribe(); h.receive(12, 5*time.Second) }, 3},
		{"steady events", 0, func(h heartbeatTest) { h.subscribe(); h.receive(60, time.Second) }, 3},
		{"awaiting", 0, func(h heartbeatTest) { h.ask(); time.Sleep(time.Minute) }, 30},
		{"Heartbeat", 3 * time.Second, idle, 19}, // the first interval has the response to Follow
		{"long Heartbeat", 25 * time.Second, idle, 2},
		{"negative Heartbeat", -1, func(h heartbeatTest) { h.ask(); idle(h) }, 6},
	} {
		runHeartbeatTest(t, test.name, test.heartbeat, func(h heartbeatTest) {
			test.minute(h)
			synctest.Wait()
			pings := receivedFrames(h.w, (*wire.Frame).GetPing)
			// A response may arrive just before or after the client starts to count frames.
			if n := len(pings); n < test.want || n > test.want+1 || h.c.Ends() != (Ends{}) {
				h.Errorf("%d pings, want %d; sessions ended as %+v", n, test.want, h.c.Ends())
			}
		})
	}
}

func TestTimeToLeaveSilentNode(t *testing.T) {
	const busy = 2*heartbeat + probeTimeout
	for _, test := range []struct {
		name      string
		heartbeat time.Duration
		before    func(heartbeatTest)
		within    time.Duration
	}{
		{"idle", 0, heartbeatTest.subscribe, 15 * time.Second},
		{"no subscription", 0, func(heartbeatTest) {}, 15 * time.Second},
		{"negative Heartbeat", -1, heartbeatTest.subscribe, 15 * time.Second},
		{"long Heartbeat", time.Hour, heartbeatTest.subscribe, 50 * time.Second},
		{"Heartbeat", heartbeat, func(h heartbeatTest) { h.subscribe(); time.Sleep(time.Minute) }, busy},
		{"steady events", 0, func(h heartbeatTest) { h.subscribe(); h.receive(9, 700*time.Millisecond) }, busy},
		{"burst", 0, func(h heartbeatTest) { h.subscribe(); h.receive(busyFrames, time.Millisecond) }, busy},
		{"request", 0, func(h heartbeatTest) { h.subscribe(); time.Sleep(time.Minute); h.ask() }, busy},
		{"request without a subscription", 0, heartbeatTest.ask, 7 * time.Second},
	} {
		runHeartbeatTest(t, test.name, test.heartbeat, func(h heartbeatTest) {
			test.before(h)
			synctest.Wait()
			h.w.mu.Lock()
			h.w.ignorePings = true
			h.w.mu.Unlock()
			ctx, cancel := context.WithTimeout(h.Context(), test.within+time.Millisecond)
			defer cancel()
			select {
			case <-h.c.current().ctx.Done():
			case <-ctx.Done():
				h.Errorf("the client is still on its node after %v", test.within)
			}
		})
	}
}

// quic-go sends a stateless reset only for more than 42 bytes, of which 26 are overhead.
func TestPingIsLongEnoughForAReset(t *testing.T) {
	if size := len(wire.AppendMessage(nil, pingFrame())); size <= 42-26 {
		t.Errorf("a Ping has %d bytes", size)
	}
}

// A process that was paused finds its timeout expired before it has read the response.
func TestStalledClientPingsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFakeCluster(t)
		var stall atomic.Bool
		connect := func(ctx context.Context, addr string) (*conn, error) {
			c, err := w.connect(ctx, addr)
			c.path = func() pathStats {
				if stall.Load() {
					time.Sleep(time.Second)
				}
				return pathStats{}
			}
			return c, err
		}
		c, err := dial(t.Context(), Config{Addrs: []string{"a:1"}, Token: token}, connect)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		w.mu.Lock()
		w.ignorePings = true
		w.mu.Unlock()
		l := c.current()
		stall.Store(true)
		l.heartbeat(pongTimeout)
		if pings := receivedFrames(w, (*wire.Frame).GetPing); len(pings) < heartbeatPings {
			t.Errorf("the client gave up after %d pings", len(pings))
		}
	})
}
