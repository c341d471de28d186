package simnet

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// TestLastMiles sends a million pings like those that the figures are of, one a second, and
// compares.
func TestLastMiles(t *testing.T) {
	for a, alone := range map[Access]float64{Wired: 0.075, WiFi: 0.051, Cellular: 0.085, Satellite: 0.238} {
		t.Run(a.Name, func(t *testing.T) {
			const pings = 1_000_000
			m, chance := lastMile{Access: a}, rand.New(rand.NewPCG(1, 1))
			var late []time.Duration
			lost, behind := 0, 0
			for i := range pings {
				now, before := time.Unix(int64(i), 0), m.burst.lasted
				if !m.burst.lasts(a.Bursts, now, chance) {
					late = append(late, 2*m.delay(now, chance))
				} else if lost++; before {
					behind++
				}
			}
			near := func(what string, have, want float64) {
				if math.Abs(have-want) > 0.1*want {
					t.Errorf("%s: %.3g, not %.3g", what, have, want)
				}
			}
			slices.Sort(late)
			for part, want := range map[float64]time.Duration{0.5: a.P50, 0.9: a.P90, 0.99: a.P99} {
				near(fmt.Sprintf("%v of the delays", part), late[int(part*float64(len(late)))].Seconds(), want.Seconds())
			}
			near("the part that is lost", float64(lost)/pings, float64(a.Bursts.For)/float64(a.Bursts.Every))
			near("the part of lost ones that is not behind another one", 1-float64(behind)/float64(lost), alone)
		})
	}
}

// TestLastMileKeepsOrder sends much at once while delays change.
func TestLastMileKeepsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(t, Options{Seed: 1})
		n.SetAccess("10.0.0.2", Access{P50: 50 * time.Millisecond, P90: 100 * time.Millisecond, P99: time.Second})
		a, b := n.Conn(addrA), n.Conn(addrB)
		go func() {
			for i := range 1000 {
				send(t, a, addrB, strconv.Itoa(i))
				time.Sleep(5 * time.Millisecond)
			}
		}()
		for i := range 1000 {
			if x := got(t, b); x != strconv.Itoa(i) {
				t.Fatalf("%q came where %d belongs", x, i)
			}
		}
	})
}

// TestBursts loses as much as independent losses do, in fewer pieces.
func TestBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(t, Options{Seed: 1})
		n.Make(Noise{Bursts: Bursts{For: 100 * time.Millisecond, Every: time.Second}})
		a := n.Conn(addrA)
		n.Conn(addrB)
		const sent = 50_000
		lost, bursts, before := 0, 0, false
		for range sent {
			send(t, a, addrB, "x")
			synctest.Wait()
			is := n.Lost() > lost
			if is {
				lost++
				if !before {
					bursts++
				}
			}
			before = is
			time.Sleep(10 * time.Millisecond)
		}
		if share := float64(lost) / sent; share < 0.08 || share > 0.12 {
			t.Errorf("%.3g of all are lost, not 0.1", share)
		}
		if long := float64(lost) / float64(bursts); long < 8 || long > 12 {
			t.Errorf("a burst takes %.3g packets, not 10", long)
		}
	})
}

func TestNoiseSaysWhatItIs(t *testing.T) {
	for want, n := range map[string]Noise{
		"quiet": {},
		"loss 0.5 %, lost for 1s each 1m0s, repeated 20 %, corrupt 1 %, jitter 20ms, at most 1300 bytes": {
			Loss: 0.005, Bursts: Bursts{For: time.Second, Every: time.Minute}, Replay: 0.2, Corrupt: 0.01, Jitter: 20 * time.Millisecond, Most: 1300,
		},
	} {
		if got := n.String(); got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}
