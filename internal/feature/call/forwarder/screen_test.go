package forwarder

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"github.com/starling-im/starling/internal/feature/call/calltest"
	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

func TestLatecomersSeeAStillScreen(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		sharer := f.join(1)
		f.SetScreen(1)
		sharer.Share(calltest.Still)
		time.Sleep(3 * time.Second)
		started := time.Now()
		var stops []func() []calltest.Packet
		for id := uint32(2); id <= 7; id++ {
			stops = append(stops, f.join(id).Record())
		}
		time.Sleep(2 * time.Second)
		for i, stop := range stops {
			if packets := stop(); len(packets) == 0 || !packets[0].KeyFrame || packets[0].Source != 1 {
				t.Errorf("latecomer %d got %d packets, and no keyframe first", i, len(packets))
			}
		}
		asked := sharer.KeyFrameRequests()
		if limit := int(time.Since(started) / keyFrameInterval); asked > limit {
			t.Errorf("the sharer was asked %d times, want at most %d", asked, limit)
		}
		time.Sleep(5 * time.Second)
		if more := sharer.KeyFrameRequests() - asked; more > 0 {
			t.Errorf("%d requests came after everybody had a keyframe", more)
		}
	})
}

func TestKeyFrameRequestsBetweenNodes(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		first := f.join(1)
		f.join(2)
		f.SetScreen(7)
		time.Sleep(3 * time.Second)
		if sent := f.takeSent(media.KeyFrameRequest); len(sent) != 3 || sent[0].Source != 7 {
			t.Errorf("two viewers of a remote screen sent these requests in three seconds: %v", sent)
		}

		f.SetScreen(1)
		first.Share(calltest.Still)
		time.Sleep(3 * time.Second)
		before := first.KeyFrameRequests()
		for range 15 { // the last ones are over the limit, and must not be forgotten
			f.Receive(media.Packet{Kind: media.KeyFrameRequest, Source: 1})
			f.Receive(media.Packet{Kind: media.KeyFrameRequest, Source: 7})
			time.Sleep(keyFrameInterval / 10)
		}
		time.Sleep(3 * time.Second)
		asked, sent := first.KeyFrameRequests()-before, f.takeSent(media.KeyFrameRequest)
		if asked != 3 || len(sent) > 0 {
			t.Errorf("%d requests reached the sharer, and %d left the node", asked, len(sent))
		}
	})
}

func TestNewSharerStartsWithAKeyFrame(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		viewer := f.join(9)
		f.join(1).Share(200_000)
		f.join(2).Share(200_000)
		stop := viewer.Record()
		for _, source := range []uint32{1, 2, 0, 2, 1} {
			f.SetScreen(source)
			time.Sleep(1500 * time.Millisecond)
		}
		packets, shown := stop(), []uint32{0}
		for _, p := range packets {
			if p.Source == shown[len(shown)-1] {
				continue
			}
			shown = append(shown, p.Source)
			if !p.KeyFrame {
				t.Errorf("source %d started without a keyframe", p.Source)
			}
		}
		wantSources(t, "shown", shown[1:], 1, 2, 1)
		wantContinuous(t, packets)
	})
}

func TestScreenRateIsLimited(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.SetScreen(1)
		f.join(1).Share(2 * MaxScreenBitRate)
		time.Sleep((burstSeconds + 1) * time.Second)
		f.takeSent(media.Screen)
		time.Sleep(time.Second)
		bits := 0
		for _, p := range f.takeSent(media.Screen) {
			bits += 8 * len(p.Payload)
		}
		if bits < ScreenBitRate || bits > MaxScreenBitRate*11/10 {
			t.Errorf("%d bits were forwarded in a second, want about %d", bits, MaxScreenBitRate)
		}
	})
}

// slowConn reads at a limited rate, so that the rest waits in TCP's buffers.
type slowConn struct {
	net.Conn
	rate *atomic.Int64 // bytes per second
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 500)])
	time.Sleep(time.Duration(n) * time.Second / time.Duration(c.rate.Load()))
	return n, err
}

// joinLimited connects a participant whose downlink has a rate, in bits per second.
func (f *fixture) joinLimited(id uint32, path string) (m member, setRate func(int)) {
	if path == "tcp" {
		conn, err := f.net.Dial(f.t.Context(), hostOf(id), nodeAddr)
		must(f.t, err)
		slow := slowConn{conn, new(atomic.Int64)}
		slow.rate.Store(1e9)
		// The rate leaves out a quarter for the headers of TCP and IP.
		return f.joinOver(id, calltest.TCP(slow)), func(bits int) { slow.rate.Store(int64(bits / 8 * 3 / 4)) }
	}
	queue := map[string]int{"udp with a short queue": 4 << 10, "udp with a long queue": 256 << 10}[path]
	return f.join(id), func(bits int) { f.lines.Store(hostOf(id), simnet.Line{Rate: bits / 8, Queue: queue}) }
}

// timely returns the share of three voices over a span that came at most limit later than the path allows.
func timely(packets []calltest.Packet, span, limit time.Duration) float64 {
	n := 0
	for _, p := range only(media.Voice, packets) {
		if p.Delay <= 2*latency+limit {
			n++
		}
	}
	return float64(n) / float64(media.Speakers*span/calltest.VoiceInterval)
}

func TestSlowViewerKeepsVoice(t *testing.T) {
	for _, path := range []string{"udp with a short queue", "udp with a long queue", "tcp"} {
		t.Run(path, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) { testSlowViewer(t, f, path) })
		})
	}
}

func testSlowViewer(t *testing.T, f *fixture, path string) {
	const span = 24 * time.Second // ends during the third pause
	sharer, fast := f.join(1), f.join(2)
	slow, setRate := f.joinLimited(9, path)
	setRate(200_000)
	for _, m := range []member{sharer, fast, f.join(3)} {
		m.Speak(calltest.Loud)
	}
	f.SetScreen(1)
	sharer.Share(ScreenBitRate)
	stopFast := fast.Record()
	packets := slow.Watch(span)
	share := timely(packets, span, 400*time.Millisecond)
	t.Logf("voice at most 400 ms late: %.3f; 60 ms: %.3f", share, timely(packets, span, 60*time.Millisecond))
	if share < 0.95 {
		t.Errorf("only %.2f of the voice came in time", share)
	}
	if asked := sharer.KeyFrameRequests(); asked < 2 || asked > 3 {
		t.Errorf("the viewer asked for %d keyframes, want one after each pause", asked)
	}

	others := stopFast()
	wantContinuous(t, others)
	screen := only(media.Screen, others)
	if len(screen) < 3000 || screen[len(screen)-1].Delay > 2*latency {
		t.Errorf("the fast viewer's screen is incomplete or late: %d packets", len(screen))
	}
	for _, p := range only(media.Voice, others) {
		if p.Delay > 2*latency {
			t.Fatalf("the fast viewer's voice was delayed: %+v", p)
		}
	}

	if path == "udp with a short queue" {
		return // it could not hold the burst of one frame
	}
	sharer.Share(calltest.Still)
	setRate(10_000_000)
	if later := only(media.Screen, slow.Watch(4*minPause)); len(later) < 28 || !later[0].KeyFrame {
		t.Errorf("the screen did not return with the bandwidth: %d packets", len(later))
	}
}

func TestViewerThatBecomesSlowGetsVoiceBack(t *testing.T) {
	for _, path := range []string{"udp with a long queue", "tcp"} {
		t.Run(path, func(t *testing.T) {
			simulate(t, func(t *testing.T, f *fixture) {
				sharer := f.join(1)
				viewer, setRate := f.joinLimited(9, path)
				sharer.Speak(calltest.Loud)
				f.SetScreen(1)
				sharer.Share(ScreenBitRate)
				time.Sleep(3 * time.Second)
				setRate(200_000)
				time.Sleep(5 * time.Second)
				const span = 2 * time.Second
				if share := media.Speakers * timely(viewer.Watch(span), span, 400*time.Millisecond); share < 0.95 {
					t.Errorf("only %.2f of the voice came in time", share)
				}
			})
		})
	}
}

func TestLossIsRepairedWithoutAPause(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		sharer, viewer := f.join(1), f.join(2)
		f.lines.Store(hostOf(2), simnet.Line{Rate: 1e6, Queue: 1e5, Loss: 0.02})
		f.SetScreen(1)
		time.Sleep(time.Second)
		sharer.Share(ScreenBitRate)
		packets := viewer.Watch(8 * time.Second)
		arrived := map[uint16]bool{}
		for _, p := range packets {
			arrived[p.Seq] = true
		}
		for seq := uint16(10); seq < 1100; seq++ {
			if !arrived[seq] {
				t.Fatalf("packet %d is missing among %d", seq, len(packets))
			}
		}
	})
}

func TestSharerIsAskedForLostPackets(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		sharer := f.join(1)
		sharer.Share(ScreenBitRate)
		time.Sleep(time.Second)
		before := sharer.NACKs()
		f.net.CutOneWay([]string{hostOf(1)}, []string{"10.0.0.1"})
		time.Sleep(200 * time.Millisecond)
		f.net.Heal()
		time.Sleep(time.Second)
		if after := sharer.NACKs(); before != 0 || after == 0 {
			t.Errorf("the sharer got %d NACKs before the loss, and %d after", before, after)
		}
	})
}

func TestDistantViewerOpensItsWindow(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.distant.Store(hostOf(2), 150*time.Millisecond)
		sharer, viewer := f.join(1), f.join(2)
		f.SetScreen(1)
		time.Sleep(time.Second)
		sharer.Share(ScreenBitRate)
		packets := viewer.Watch(8 * time.Second)
		wantContinuous(t, packets)
		if n := len(packets); n < 1300 || packets[n-1].Delay > 500*time.Millisecond {
			t.Errorf("the screen is incomplete or late: %d packets", n)
		}
	})
}

func TestViewerFeedback(t *testing.T) {
	var out recorder
	requests, now := 0, time.Now()
	v := viewer{slot: screenSlot{track: &out, extension: 3}, request: func(uint32) { requests++ }}
	v.watch(&share{1})
	keyFrame := []byte{0x90, 0xe0, 0x92, 0x34, 0x56, 0x00, 0x00}
	for _, p := range []media.Packet{{Seq: 5, Payload: keyFrame}, {Seq: 5, Payload: keyFrame}, {Seq: 4}, {Seq: 6}} {
		p.Source = 1
		v.receive(p, now)
	}
	v.handleFeedback([]rtcp.Packet{
		&rtcp.TransportLayerNack{Nacks: rtcp.NackPairsFromSequenceNumbers([]uint16{0, 1, 3})},
		&rtcp.PictureLossIndication{},
	}, now)
	if len(out) != 3 || !out[1].Padding || !bytes.Equal(out[0].Payload, []byte{0x90, 0xe0, 0x80, 1, 1, 0, 0}) {
		t.Fatalf("want the renumbered keyframe, padding and a retransmission, got %v", out)
	}
	first, firstErr := out[0].Marshal()
	again, againErr := out[2].Marshal()
	must(t, firstErr, againErr)
	if !bytes.Equal(first, again) {
		t.Errorf("sent %x, and again as %x", first, again)
	}
	v.tick(now)
	v.tick(now)
	v.receive(media.Packet{Source: 1, Seq: 7, Payload: keyFrame}, now)
	v.tick(now)
	if requests != 2 {
		t.Errorf("got %d requests, want one for each tick before the keyframe", requests)
	}
}
