package geo

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// The quantiles match those of an explicit list of all sums.
func TestQuantilesOfSums(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		draw := func() (all []sample) {
			for range 1 + r.IntN(12) {
				all = append(all, sample{time.Duration(r.IntN(40)), float64(r.IntN(5))})
			}
			all[0].weight++ // the total weight must be positive
			return all
		}
		a, b := draw(), draw()
		var sums []time.Duration
		for _, x := range a {
			for _, y := range b {
				for range int(x.weight * y.weight) {
					sums = append(sums, x.time+y.time)
				}
			}
		}
		slices.Sort(sums)
		at := func(percent int) time.Duration { return sums[(len(sums)*percent+99)/100-1] }
		if got, want := percentiles(a, b), (Took{at(50), at(95)}); got != want {
			t.Fatalf("%v and %v take %v, want %v", a, b, got, want)
		}
	}
}

// A move requires an improvement of 20% and 20 ms.
func TestBetter(t *testing.T) {
	for _, c := range []struct {
		now, other int // ms, of p50 and p95 together
		want       string
	}{{100, 80, "b"}, {100, 81, "a"}, {200, 160, "b"}, {200, 161, "a"}, {40, 20, "b"}, {40, 21, "a"}, {0, 0, "a"}} {
		home := func(region string, ms int) Home {
			return Home{Region: region, Deliveries: Took{P50: time.Duration(ms) * time.Millisecond / 4, P95: time.Duration(ms) * time.Millisecond * 3 / 4}}
		}
		if got, why := Better([]Home{home("a", c.now), home("b", c.other)}, "a"); got != c.want {
			t.Errorf("%d ms here and %d there: %s, since %s", c.now, c.other, got, why)
		}
	}
	if region, why := Better([]Home{{Region: "a", Refused: "no"}}, "a"); region != "a" || why == "" {
		t.Errorf("single candidate region: %s, since %q", region, why)
	}
}

// A distant follower serves readers about as fast as a leader in their region, but their sends wait longer.
func TestBetterPrefersQuickAcks(t *testing.T) {
	home := func(region string, delivery, ack time.Duration) Home {
		delivery *= time.Millisecond
		return Home{Region: region, Deliveries: Took{delivery, delivery}, Sends: Took{P50: ack * time.Millisecond}}
	}
	homes := []Home{home("sin", 220, 440), home("fra", 91, 184), home("iad", 92, 92), home("gru", 120, 0)}
	for _, current := range []string{"sin", "closed"} {
		if got, why := Better(homes, current); got != "iad" {
			t.Errorf("from %s: %s, since %s", current, got, why)
		}
	}
}

// In the leader's region, events come from the leader or through another replica.
func TestForecastWithinARegion(t *testing.T) {
	links := table("a b 2\na c 2\na d 2\nb c 2\nb d 2\nc d 2")
	var nodes []NodeState
	for _, s := range sites("a@fra b@fra c@fra d@fra") {
		nodes = append(nodes, NodeState{Site: s, State: Alive})
	}
	took := map[time.Duration]int{}
	for room := range 30 {
		f := Forecast{Room: fmt.Sprint(room), People: []People{{nodes[0].Site, 1, 0}, {nodes[3].Site, 0, 1}}, Nodes: nodes, Links: links, Distances: Pops()}
		h := f.Home(Policy{Home: "fra", Survive: SurviveNode}, Config{Voters: []string{"a", "b", "c"}, Leader: "a"})
		took[h.Deliveries.P50]++
	}
	// A quorum takes 2 ms, and each hop 1 ms.
	if len(took) != 2 || took[3*time.Millisecond] < 5 || took[4*time.Millisecond] < 10 {
		t.Errorf("deliveries take %v", took)
	}
}

// The forecast uses NextRelay's route: here the region's relay and a detour that is much faster
// than the direct route.
func TestForecastUsesRelayRoutes(t *testing.T) {
	links := table("f h 150\nh s1 40\nh s2 40\nf s1 400\nf s2 400\ns1 s2 2")
	var nodes []NodeState
	for _, s := range sites("f@fra h@hkg s1@sin s2@sin") {
		nodes = append(nodes, NodeState{Site: s, State: Alive})
	}
	var least, most time.Duration
	for _, at := range []int{2, 3} {
		f := Forecast{Room: "r", People: []People{{Site: nodes[0].Site, Said: 1}, {Site: nodes[at].Site, Heard: 1}}, Nodes: nodes, Links: links, Distances: Pops()}
		h := f.Home(Policy{Home: "fra", Survive: SurviveNone}, Config{})
		least, most = min(h.Deliveries.P50, cmp.Or(least, h.Deliveries.P50)), max(most, h.Deliveries.P50)
	}
	if least != 95*time.Millisecond || most != 96*time.Millisecond {
		t.Errorf("events come to the relay of sin after %v and from there to the other after %v, want 95 and 96 ms", least, most)
	}
}
