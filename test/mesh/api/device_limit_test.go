package api_test

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// In an app that allows one phone per user, two phones connect to two nodes at once, and soon only
// one remains. STARLING_LONG runs this 1,000 times.
func TestOnePhone(t *testing.T) {
	t.Parallel()
	times := 30
	if os.Getenv("STARLING_LONG") != "" {
		times = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		one := directory.AppSettings{App: "demo", Settings: directory.Settings{Devices: directory.OneOfAKind}}
		ok(t, w.First().Change(t.Context(), "one", directory.Change{SetApp: one}))
		time.Sleep(time.Second)
		left := map[int]int{}
		dial := map[string]func() *client.Client{}
		for node, name := range []string{"phone:a", "tablet:1", "watch:1", "phone:b"} {
			dial[name] = device(w, "alice", name, node)
		}
		tablet, random := dial["tablet:1"](), testseed.Rand(t)
		for range times {
			var phones [2]*client.Client
			var coming sync.WaitGroup
			for i, name := range []string{"phone:a", "phone:b"} {
				delay := time.Duration(random.Int64N(int64(200 * time.Millisecond)))
				coming.Go(func() {
					time.Sleep(delay)
					phones[i] = dial[name]()
				})
			}
			coming.Wait()
			time.Sleep(3 * time.Second)
			stay := 0
			for i, c := range phones {
				_, err := c.History(t.Context(), "lobby", 0, 1)
				switch {
				case err == nil:
					stay++
					left[i]++
				case !errors.Is(err, client.ErrReplaced):
					t.Errorf("a phone ended with %v", err)
				}
				_ = c.Close()
			}
			if stay != 1 {
				t.Fatalf("%d of two phones are there", stay)
			}
		}
		if _, err := tablet.History(t.Context(), "lobby", 0, 1); err != nil {
			t.Errorf("the tablet is not there: %v", err)
		}
		t.Logf("of two phones stayed %v", left)
		_ = tablet.Close()
		w.StopAll()
	})
}

// A phone that was cut off while another connected does not regain its slot, even though its token
// was renewed earlier. With a limit of one device, a phone displaces a tablet.
func TestPlacesThatAreLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		w.TokenLife = time.Minute
		one := directory.AppSettings{App: "demo", Settings: directory.Settings{Devices: directory.OneOfAKind}}
		ok(t, w.First().Change(t.Context(), "one", directory.Change{SetApp: one}))
		time.Sleep(time.Second)
		dial := map[string]func() *client.Client{}
		for node, name := range []string{"phone:a", "tablet:1", "phone:b"} {
			dial[name] = device(w, "alice", name, node)
		}
		replaced := func(c *client.Client) {
			t.Helper()
			if _, err := c.History(t.Context(), "lobby", 0, 1); !errors.Is(err, client.ErrReplaced) {
				t.Errorf("it has lost its place, and goes on: %v", err)
			}
			_ = c.Close()
		}
		first := dial["phone:a"]()
		time.Sleep(w.TokenLife)
		w.Net.Cut([]string{"10.0.0.9"}, []string{"10.0.0.1"})
		second := dial["phone:b"]()
		time.Sleep(time.Minute)
		w.Net.Heal()
		time.Sleep(10 * time.Second)
		replaced(first)
		one.Was, one.Devices = one.Settings, directory.OneDevice
		ok(t, w.First().Change(t.Context(), "only one", directory.Change{SetApp: one}))
		time.Sleep(time.Second)
		_ = second.Close()
		tablet := dial["tablet:1"]()
		time.Sleep(time.Second)
		first = dial["phone:a"]()
		time.Sleep(3 * time.Second)
		replaced(tablet)
		_ = first.Close()
		w.StopAll()
	})
}

// device returns a function that connects a user's device to a node.
func device(w *simcluster.World, user, name string, node int) func() *client.Client {
	host := fmt.Sprintf("10.0.%d.9", node)
	tr := &quic.Transport{Conn: w.Net.Conn(host + ":9000")}
	w.T.Cleanup(func() { _ = tr.Close() })
	cfg := w.ClientConfig(w.Key, user, tr, func() string { return host }, node)
	cfg.Device = name
	return func() *client.Client {
		c, err := client.Dial(w.T.Context(), cfg)
		ok(w.T, err)
		return c
	}
}
