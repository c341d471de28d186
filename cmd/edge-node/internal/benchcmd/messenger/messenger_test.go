package messenger

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestDefaultPopulation(t *testing.T) {
	mix, err := ParseMix(DefaultMix, 20_000)
	if want := []Class{{2, 50, 30_000}, {20, 35, 2000}, {100, 14, 200}, {1000, 1, 10}}; err != nil || !slices.Equal(mix, want) {
		t.Fatalf("mix %v, error %v; want %v", mix, err, want)
	}
	cfg := Config{Name: "a", Users: 20_000, Connected: 2000, Mix: mix}
	p := newPopulation(cfg)
	if p.randomRoom().id != newPopulation(cfg).randomRoom().id {
		t.Error("the same name gave another room")
	}
	for _, rm := range slices.Concat(p.byClass[1:]...) {
		connected := slices.DeleteFunc(slices.Clone(rm.members), func(u *user) bool { return u.open == nil })
		if len(connected)*10 != len(rm.members) {
			t.Fatalf("%d of %d members are connected, want a tenth", len(connected), len(rm.members))
		}
	}
	percent := map[int]float64{}
	for range 100_000 {
		percent[len(p.randomRoom().members)] += 0.001
	}
	for _, class := range mix {
		if got := percent[class.Members]; math.Abs(got-class.Share) > 0.5 {
			t.Errorf("%+v got %.1f%% of the messages", class, got)
		}
	}
}

func TestSearchFindsTheSustainedRate(t *testing.T) {
	const probe, hold = time.Second, time.Minute
	capacity := map[time.Duration]float64{probe: 1300, hold: 1000}
	for _, from := range []float64{1, 1000, 50_000} {
		got := search(from, probe, hold, func(rate float64, d time.Duration) Trial { return Trial{Rate: rate, Held: rate <= capacity[d]} })
		if !got.Held || got.Rate > 1000 || got.Rate < 1000/searchStep {
			t.Errorf("from %v: %+v", from, got)
		}
	}
	if search(100, probe, hold, func(float64, time.Duration) Trial { return Trial{} }).Held {
		t.Error("a rate held although every trial failed")
	}
}

// exchange returns a room in which alice has sent seqs 2 to 4, one per second.
func exchange() (rm *room, bob *user) {
	alice, bob := &user{}, &user{}
	rm = &room{id: "r", members: []*user{alice, bob}}
	bob.rooms, bob.open = []*room{rm}, rm
	for i := range 3 {
		m := &message{room: rm, sender: alice, due: time.Duration(i) * time.Second}
		m.seq.Store(uint64(i + 2))
		rm.messages = append(rm.messages, m)
	}
	return rm, bob
}

func TestMergedAndMissingUpdatesCount(t *testing.T) {
	rm, bob := exchange()
	rm.addReceiver(pathList, bob).record(3, time.Second)
	var got []time.Duration
	for _, m := range rm.messages {
		got = m.delays(pathList, got)
	}
	if want := []time.Duration{time.Second, 0, pending}; !slices.Equal(got, want) {
		t.Errorf("delays %v, want %v", got, want)
	}
	late := lateCounter{limits: limitsOf(Config{})}
	if late.exceeded(rm.messages, 3, 3*time.Second) || !late.exceeded(rm.messages, 3, 4*time.Second) {
		t.Error("the missing update must fail the trial once it is overdue, and no sooner")
	}
}

func TestWrongCountsAreFound(t *testing.T) {
	_, bob := exchange()
	for read, want := range map[uint64]int{0: 4, 3: 1, 4: 0} {
		bob.read.Store(read)
		if err := bob.compare(map[string]int{"r": want}); err != nil {
			t.Error(err)
		}
		if bob.compare(map[string]int{"r": want + 1}) == nil || bob.compare(nil) == nil {
			t.Errorf("read up to %d: a wrong list passed", read)
		}
	}
}
