package groupcalls_test

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/feature/call/trunk"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// Every quorum and every message crosses a link of 160 ms that loses 1% of its packets.
func TestTrunkOnLossyLink(t *testing.T) {
	inTrunkWorld(t, func(t *testing.T, w *trunkWorld) {
		load := trunkLoad{span: time.Minute}
		load.near, load.far = w.onlyLink()
		w.Net.Lose([]string{w.Host(nearNode)}, []string{w.Host(farNode)}, 0.01)
		terms, quiet := w.terms(), w.run(load)
		t.Logf("no call: %v", quiet)
		// A minute has only a few of the double losses that decide a p99. So a miss prolongs the
		// measurement, and all its samples count.
		run := func(name string, voiceInTime float64) *trunkResult {
			r, limit := w.run(load), quiet.chat.percentile(99)+trunkRTT
			missed := func() bool { return r.chat.percentile(99) > limit || r.voiceInTime() < voiceInTime }
			for minutes := 1; missed() && minutes < 6; minutes++ {
				w.extend(r, load)
			}
			t.Logf("%s: %v", name, r)
			if missed() {
				t.Errorf("%s: want %v%% of the voice in time, and a p99 of chat within %v", name, voiceInTime, limit)
			}
			return r
		}

		load.calls = 1
		run("one call", 97)
		load.screen = true
		r := run("with a screen", 97)
		if r.screen.within(time.Hour) < 100 || r.screen.within(time.Second) < 95 || r.screenGaps.Load() > 0 {
			t.Error("the screen is incomplete or late")
		}
		load.calls, load.screen = 20, false
		r = run("20 calls", 10)
		if w.trunks[nearNode].Stats().VoiceDropped < uint64(r.voice.sent/10) {
			t.Error("the calls did not overload the link")
		}
		if late := r.voice.percentile(99) - trunkRTT/2; late > trunkRTT {
			t.Errorf("voice was queued for %v instead of dropped", late)
		}
		if n := w.terms() - terms; n > 0 {
			t.Errorf("%d elections", n)
		}
	})
}

// The line carries 1 Mbit/s, and its buffer holds two seconds. Media must not fill that.
func TestTrunkOnSlowLine(t *testing.T) {
	inTrunkWorld(t, func(t *testing.T, w *trunkWorld) {
		load := trunkLoad{span: 30 * time.Second}
		load.near, load.far = w.onlyLink()
		w.line.Store(&simnet.Line{Rate: 125_000, Queue: 250_000})
		terms, quiet := w.terms(), w.run(load)
		t.Logf("no call: %v", quiet)
		load.calls, load.screen = 1, true
		r := w.run(load)
		t.Logf("a screen: %v", r)
		if r.keyFrameRequests.Load() < r.screenGaps.Load() || w.trunks[nearNode].Stats().ScreenDropped == 0 {
			t.Error("the screen's queue did not overflow, or no keyframe was requested")
		}
		load.calls, load.screen = 20, false
		many := w.run(load)
		t.Logf("20 calls: %v", many)
		for _, r := range []*trunkResult{r, many} {
			if got, base := r.chat.percentile(99), quiet.chat.percentile(99); got > base+4*trunkRTT {
				t.Errorf("the p99 of chat rose from %v to %v", base, got)
			}
		}
		if n := w.terms() - terms; n > 0 {
			t.Errorf("%d elections", n)
		}
	})
}

func TestTrunkFollowsDetour(t *testing.T) {
	inTrunkWorld(t, func(t *testing.T, w *trunkWorld) {
		const span = 30 * time.Second
		time.AfterFunc(5*time.Second, func() { w.Net.Cut([]string{w.Host(nearNode)}, []string{w.Host(farNode)}) })
		r := w.run(trunkLoad{span: span, calls: 1, screen: true})
		silence := time.Duration((1 - r.voice.within(160*time.Millisecond)/100) * float64(span))
		frozen := time.Duration((1 - r.screen.within(time.Hour)/100) * float64(span))
		t.Logf("%v of voice and %v of the screen were lost or late: %v", silence, frozen, r)
		if silence < 500*time.Millisecond || silence > 6*time.Second || frozen > 10*time.Second {
			t.Error("the path did not break, or media did not return in time")
		}
		if r.keyFrameRequests.Load() == 0 {
			t.Error("no keyframe was requested after the gap")
		}
	})
}

// A trunkEnd is a call at one node, and counts what that receives.
type trunkEnd struct {
	*trunk.Call
	mu  sync.Mutex
	got map[string]int
}

func (w *trunkWorld) openEnd(node, key string, nodes map[string][]uint32) *trunkEnd {
	e := &trunkEnd{got: map[string]int{}}
	kinds := map[media.Kind]string{media.Voice: "voice", media.Screen: "screen", media.KeyFrameRequest: "request"}
	e.Call = w.trunks[node].Open(key, func(p media.Packet) {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.got[fmt.Sprintf("%s %d", kinds[p.Kind], p.Source)]++
	})
	e.SetNodes(nodes)
	return e
}

// expect checks that exactly these packets have arrived since the last call, each once.
func (e *trunkEnd) expect(t *testing.T, want ...string) {
	t.Helper()
	time.Sleep(time.Second)
	e.mu.Lock()
	defer e.mu.Unlock()
	if !slices.Equal(slices.Sorted(maps.Keys(e.got)), want) || slices.ContainsFunc(want, func(p string) bool {
		return e.got[p] != 1
	}) {
		t.Errorf("received %v, want %q", e.got, want)
	}
	clear(e.got)
}

func (e *trunkEnd) send(kind media.Kind, sources ...uint32) {
	for _, s := range sources {
		e.Send(media.Packet{Kind: kind, Source: s, Level: uint8(120 - 10*s)})
	}
}

func TestTrunkCarriesOnlyWhatIsListed(t *testing.T) {
	inTrunkWorld(t, func(t *testing.T, w *trunkWorld) {
		near := w.openEnd(nearNode, "call", map[string][]uint32{farNode: nil, thirdNode: {5}})
		far := w.openEnd(farNode, "call", map[string][]uint32{nearNode: {1, 2, 3, 4}})
		third := w.openEnd(thirdNode, "call", map[string][]uint32{nearNode: {1}, farNode: nil})
		other := w.openEnd(farNode, "other call", map[string][]uint32{nearNode: {1, 2, 3, 4}})

		near.send(media.Voice, 1, 2, 3, 4) // 4 is the quietest
		near.send(media.Screen, 2)
		far.expect(t, "screen 2", "voice 1", "voice 2", "voice 3")
		third.expect(t, "voice 1")
		other.expect(t)
		want := trunk.Stats{VoiceSent: 6, ScreenSent: 2}
		got, refused := w.trunks[nearNode].Stats(), w.trunks[thirdNode].Stats().Refused
		if got != want || refused != 3 {
			t.Errorf("the sender counts %+v, and a receiver %d refusals", got, refused)
		}

		third.send(media.Voice, 5, 1) // far does not list this node, and near not source 1
		third.send(media.Screen, 1)
		near.expect(t, "voice 5")
		far.expect(t)

		near.send(media.KeyFrameRequest, 5)
		third.expect(t, "request 5")
		far.expect(t)
		third.SetNodes(map[string][]uint32{farNode: {7}})
		third.send(media.KeyFrameRequest, 7)
		far.expect(t)

		// A late Close of a replaced call leaves its successor alone.
		again := w.openEnd(farNode, "call", map[string][]uint32{nearNode: {1}})
		far.Close()
		near.send(media.Voice, 1)
		again.expect(t, "voice 1")
		again.Close()
		near.send(media.Voice, 1)
		again.expect(t)
	})
}

// A client that floods its call gets a speaker's share of the link, and no more.
func TestTrunkCapsOneSpeaker(t *testing.T) {
	inTrunkWorld(t, func(t *testing.T, w *trunkWorld) {
		near := w.openEnd(nearNode, "call", map[string][]uint32{farNode: nil})
		for range 1000 {
			near.Send(media.Packet{Kind: media.Voice, Source: 1, Level: 100, Payload: make([]byte, 500)})
			time.Sleep(time.Millisecond)
		}
		if s := w.trunks[nearNode].Stats(); s.VoiceSent < 30 || s.VoiceSent > 50 || s.VoiceDropped < 900 {
			t.Errorf("%+v", s)
		}
	})
}
