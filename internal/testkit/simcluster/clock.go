package simcluster

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/identity"
)

const (
	OneDay = 24 * time.Hour
	// AfterScan is long enough for one of FastScans.
	AfterScan = 70 * time.Second
)

func (w *World) SetClock(node string, ahead time.Duration) {
	Set(Nodes(node), ahead, 0)(&Story{World: w})
}

// KeepFor returns the message that sets how long a room keeps messages.
func KeepFor(room string, d time.Duration) client.Message {
	return client.Message{Room: room, ID: "keep", Kind: client.KindSet, Content: fmt.Sprint(int(d.Seconds())), Detail: &client.Detail{Key: "keep_s"}}
}

// ClockWorld has a room that keeps messages for a week, and a signer, box, whose clock goes wrong.
type ClockWorld struct {
	*World
	Box, Room string
}

// WithClocks runs a test on a single node, on three ordinary nodes, or at a site.
func WithClocks(t *testing.T, test func(w *ClockWorld), shapes ...string) {
	t.Parallel()
	for _, shape := range shapes {
		t.Run(shape, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				regions := []string{"fra"}
				if shape == "three" {
					regions = []string{"fra", "iad", "sin"}
				}
				w := &ClockWorld{NewWorld(t, regions...), "fra-1", "~fra/line"}
				w.Before, w.TokenLife = FastScans, 30*time.Minute
				w.Certify(identity.NodeLife)
				w.StartEach()
				defer w.StopAll()
				if shape == "site" {
					w.Box, w.Room = w.AddSite("plant", 1, "demo")[0], "plant/line"
				}
				w.Publish("pia", client.Message{Room: w.Room, Content: "first"})
				w.Publish(StewardName, KeepFor(w.Room, 7*OneDay))
				test(w)
			})
		})
	}
}

func (w *ClockWorld) StartEach() {
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	time.Sleep(15 * time.Second)
}

func (w *ClockWorld) Publish(user string, m client.Message) {
	w.T.Helper()
	c := w.Dial(user, w.PeerIndex(w.Box))
	defer c.Close()
	Say(w.T, c, m)
}

func (w *ClockWorld) Reboot(ahead time.Duration) {
	w.Kill(w.Box, 0)
	w.SetClock(w.Box, ahead)
	w.Start(w.Box)
	time.Sleep(AfterScan)
}

func (w *ClockWorld) ExpectConfirmed(want bool) {
	w.T.Helper()
	now, confirmed := w.Nodes[w.Box].Node.Clock().Confirmed()
	if confirmed != want || confirmed && time.Since(now).Abs() > time.Second {
		w.T.Errorf("at %v, the node's time is %v, confirmed: %v", time.Now(), now, confirmed)
	}
	if found := Headlines(w.Diagnose(w.Box)); slices.Contains(found, "critical clock_unconfirmed: node "+w.Box) == want {
		w.T.Errorf("the doctor finds %q", found)
	}
}

// ExpectMessages checks the room's messages, and returns the time of the last.
func (w *ClockWorld) ExpectMessages(want ...string) (last time.Time) {
	w.T.Helper()
	c := w.Dial("pia", 0)
	defer c.Close()
	page, err := c.History(w.T.Context(), w.Room, 0, 0, client.Linearizable())
	OK(w.T, err)
	var got []string
	for _, e := range page.Events {
		if e.Kind == client.KindMessage && e.Content != "" {
			got, last = append(got, e.Content), e.Time
		}
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("the room has %q, want %q", got, want)
	}
	return last
}

func (w *ClockWorld) ExpectTokenRefused(token, code string) {
	w.T.Helper()
	if f := w.SignIn(token); f.GetError().GetCode() != code {
		w.T.Errorf("an expired token gets %v", f)
	}
}

// WallClock is the wall clock of a node's machine. Timers ignore it; time.Now is the true time.
type WallClock struct {
	Mu    sync.Mutex
	Ahead time.Duration // the offset at the time since
	since time.Time
	drift float64 // seconds gained per second
	// skipped is the part of ahead that counts as time that has really passed.
	skipped time.Duration
}

// now returns the clock's time. A nil clock returns the true time.
func (c *WallClock) now() time.Time {
	now, _ := c.read()
	return now
}

// read also returns the machine's monotonic clock.
func (c *WallClock) read() (system, monotonic time.Time) {
	now := time.Now()
	if c == nil {
		return now, now
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	if c.Ahead == 0 && c.drift == 0 {
		return now, now
	}
	return now.Round(0).Add(c.Ahead + time.Duration(c.drift*float64(now.Sub(c.since)))), now.Add(c.skipped)
}

// SkipTime moves the wall clocks of all nodes forward, without the cost of simulating that time.
// Timers and the clocks of clients do not move.
func (w *World) SkipTime(d time.Duration) {
	for _, c := range w.Clocks {
		c.Mu.Lock()
		c.Ahead += d
		c.skipped += d
		c.Mu.Unlock()
	}
}

// AwaitFileCleanup skips the grace period of uploads, and waits for the passes that mark and
// delete unused files.
func (w *World) AwaitFileCleanup() {
	w.SkipTime(11 * time.Minute)
	time.Sleep(3 * time.Minute)
}

// Set sets the clocks of nodes, which drift from then on.
func Set(w Who, ahead time.Duration, drift float64) Act {
	return func(s *Story) {
		for _, id := range w(s) {
			c := s.Clocks[id]
			c.Mu.Lock()
			c.Ahead, c.since, c.drift = ahead, time.Now(), drift
			c.Mu.Unlock()
		}
	}
}
