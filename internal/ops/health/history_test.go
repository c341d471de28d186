package health

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/times"
)

const day = 24 * time.Hour

// player feeds a history with readings.
type player struct {
	*history
	next    reading
	elapsed time.Duration
	writes  times.Counter
}

func newPlayer() *player {
	return &player{history: newHistory(), next: reading{at: time.Unix(1e9, 0), size: 100 << 30, free: 50 << 30, members: []string{"b"}}}
}

// play calls change before each reading.
func (p *player) play(d time.Duration, change func(r *reading)) {
	for range d / sampleInterval {
		p.elapsed += sampleInterval
		p.next.at = p.next.at.Add(sampleInterval)
		change(&p.next)
		p.next.writes = p.writes.Now()
		p.add(p.next)
	}
}

func TestDaysUntilFull(t *testing.T) {
	p, random := newPlayer(), rand.New(rand.NewPCG(1, 2))
	p.play(day, func(r *reading) { // 10 GiB a day, and compactions
		r.free = 50<<30 - uint64(float64(10<<30)*p.elapsed.Hours()/24) - random.Uint64N(200<<20)
	})
	if in := p.disk().FullIn; in < 88*time.Hour || in > 104*time.Hour {
		t.Errorf("the disk is full in %v, want 4 days", in)
	}
}

func TestDiskIsNotFilling(t *testing.T) {
	for name, free := range map[string]func(time.Duration) uint64{
		"one large file": func(d time.Duration) uint64 {
			return 50<<30 - uint64(min(1, d/(2*time.Minute)))*45<<30 - uint64(d/time.Millisecond)
		},
		"a short copy": func(d time.Duration) uint64 { return 50<<30 - uint64(min(d, 3*time.Minute)/time.Second)*10<<20 },
		"slow growth":  func(d time.Duration) uint64 { return 50<<30 - uint64(d/time.Second)*10<<10 },
	} {
		p := newPlayer()
		for range 240 {
			p.play(30*time.Second, func(r *reading) { r.free = free(p.elapsed) })
			if d := p.disk(); d.FullIn > 0 {
				t.Fatalf("%s, after %v: %+v", name, p.elapsed, d)
			}
		}
	}
}

func TestHiccupsAreIgnored(t *testing.T) {
	p := newPlayer()
	link := linkReading{peer: "b", path: "udp", rtt: time.Millisecond}
	step := func(sync time.Duration, lost uint64) func(*reading) {
		return func(r *reading) {
			for range 20 {
				p.writes.Add(sync)
			}
			link.sent, link.lost = link.sent+100, link.lost+lost
			r.links = []linkReading{link}
		}
	}
	p.play(time.Minute, step(time.Millisecond, 0))
	p.play(3*sampleInterval, step(time.Second, 90))
	if d, l := p.disk(), p.link("b", "udp"); d.Sync > 2*time.Millisecond || l.Lost > 0 {
		t.Errorf("after 15 s: %+v, %+v", d, l)
	}
	p.play(sampleInterval, step(time.Second, 90))
	if d, l := p.disk(), p.link("b", "udp"); d.Sync < 900*time.Millisecond || l.Lost != 270 {
		t.Errorf("after 20 s: %+v, %+v", d, l)
	}
}

func TestAnomaliesOfANode(t *testing.T) {
	p := newPlayer()
	use := func(cores float64) func(*reading) {
		return func(r *reading) {
			r.cpu += time.Duration(cores * float64(sampleInterval))
			r.memory = 300<<20 + uint64(p.elapsed/time.Millisecond) // always a new record, but a harmless one
		}
	}
	p.play(13*time.Hour, use(0.01))
	if p.play(2*period, use(0.2)); len(p.currentAnomalies()) > 0 {
		t.Errorf("with little load: %+v", p.currentAnomalies())
	}
	if p.play(2*period, use(3)); len(p.currentAnomalies()) != 1 || p.currentAnomalies()[0].Series != signalCPU {
		t.Errorf("with three busy cores: %+v", p.currentAnomalies())
	}
	if p.play(time.Hour, use(0.01)); len(p.currentAnomalies()) > 0 {
		t.Errorf("an hour later: %+v", p.currentAnomalies())
	}
}

func TestHistoryIsBounded(t *testing.T) {
	p := newPlayer()
	p.play(8*day, func(r *reading) { r.links = []linkReading{{peer: "b", path: "udp", rtt: time.Millisecond}} })
	if l := p.links["b"]; len(p.recent) != recentSamples || len(p.periods) != maxPeriods || len(l.recent) != recentSamples || len(l.hourly) != maxRTTHours {
		t.Errorf("it holds %d samples and %d periods, and %d and %d of a link", len(p.recent), len(p.periods), len(l.recent), len(l.hourly))
	}
	if p.play(sampleInterval, func(r *reading) { r.links, r.members = nil, nil }); len(p.links) > 0 {
		t.Error("it remembers a node that is gone")
	}
}
