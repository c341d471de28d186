package forwarder

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/transport/v5/packetio"

	"github.com/starling-im/starling/internal/feature/call/calltest"
	"github.com/starling-im/starling/internal/feature/call/rtc"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
)

func TestBadOffers(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		good := calltest.New(t).Offer()
		replace := func(old, new string) string { return strings.ReplaceAll(good, old, new) }
		const dataChannel = "m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\n"
		withoutVideo, _, _ := strings.Cut(good, "m=video")
		for _, c := range []struct{ offer, want string }{
			{"", "0 media sections"},
			{"hello", "not a session description"},
			{good + strings.Repeat("a=x\r\n", MaxOfferBytes/5), "at most 32768"},
			{good + dataChannel, "5 media sections"},
			{withoutVideo + dataChannel, "section 4 must be video"},
			{replace("a=recvonly", "a=sendrecv"), "section 2 must be audio with the direction recvonly"},
			{replace("opus/", "other/"), "codec opus"},
			{replace("VP8/", "H264/"), "codec VP8"},
			{replace(sdp.AudioLevelURI, "urn:other"), sdp.AudioLevelURI},
			{replace(sdp.TransportCCURI, "urn:other"), sdp.TransportCCURI},
			{good + "a=rid:low send\r\n", "without simulcast"},
			{good + "a=ssrc:1 cname:a\r\na=ssrc:2 cname:a\r\na=ssrc:3 cname:a\r\n", "single stream"},
			{replace("a=mid:1", "a=mid:0"), "mid of its own"},
			{replace("BUNDLE 0 1 2 3", "BUNDLE 0 1 2"), "one bundle"},
			{replace("a=group:", "a=ice-lite\r\na=group:"), "ICE-lite"},
			{replace("a=fingerprint", "a=other"), "fingerprint"},
			{replace("a=ice-pwd", "a=other"), "ice-pwd"},
		} {
			_, _, err := f.Join(t.Context(), f.participant(1, c.offer))
			if !errors.Is(err, ErrOffer) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an invalid offer: %s", err, c.want)
			}
		}
		synctest.Wait()
		if n, ended := f.relay.Stats().Allocations, f.ended.Load(); n != 0 || ended != 0 {
			t.Errorf("refused offers left %d allocations, and ended %d peers", n, ended)
		}
	})
}

func TestAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		const candidate = "a=candidate:1 1 udp 1 peer.invalid 9 typ host\r\n"
		offer := strings.Replace(calltest.New(t).Offer(), "a=mid:0\r\n", "a=mid:0\r\n"+candidate, 1)
		peer, answer, err := f.Join(t.Context(), f.participant(1, offer))
		must(t, err)
		if strings.Contains(peer.conn.RemoteDescription().SDP, "peer.invalid") {
			t.Error("the offer's candidate reached pion")
		}
		for _, want := range []string{"a=ice-lite", "b=AS:1500\r", "b=TIAS:1500000\r", "a=fmtp:111 " + opusParameters} {
			if !strings.Contains(answer, want) {
				t.Errorf("the answer lacks %q:\n%s", want, answer)
			}
		}
		relayed := strings.Replace(peer.endpoint.LocalAddr().String(), ":", " ", 1)
		if n := strings.Count(answer, relayed); n == 0 || n != strings.Count(answer, "a=candidate") {
			t.Errorf("want only candidates at %s:\n%s", relayed, answer)
		}

		if _, _, err := f.Join(t.Context(), f.participant(1, offer)); err == nil {
			t.Error("an ID joined twice")
		}
		f.Close()
		if _, _, err := f.Join(t.Context(), f.participant(2, offer)); !errors.Is(err, ErrClosed) {
			t.Errorf("joining a closed call: %v", err)
		}
	})
}

func TestPeerEndsWithItsClientOrGrant(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		leaving, _ := f.join(1), f.join(2)
		f.join(3) // stays, although it sends no media
		leaving.Close()
		f.relay.Close(func(g turnrelay.Grant) bool { return g.User == "2" })
		for _, wait := range []time.Duration{time.Second, 2 * connectTimeout} {
			time.Sleep(wait)
			if ended, grants := f.ended.Load(), f.relay.Grants(); ended != 2 || len(grants) != 1 {
				t.Fatalf("after %v, %d peers have ended, and these grants have allocations: %v", wait, ended, grants)
			}
		}
	})
}

// cleanups runs the cleanups of clients early, because the test would keep them in memory.
type cleanups struct{ testing.TB }

func (cleanups) Cleanup(func()) {}

func TestCrashedJoinsLeaveNothing(t *testing.T) {
	simulate(t, func(t *testing.T, f *fixture) {
		// Half of the clients crash before they connect, and half while they speak.
		crash := func(first, count uint32) (goroutines int, heap int64) {
			for id := first; id < first+count; id++ {
				client := calltest.New(cleanups{t})
				peer, answer, err := f.Join(t.Context(), f.participant(id, client.Offer()))
				must(t, err)
				if id%2 == 0 {
					conn := f.net.Conn(hostOf(id) + ":5000")
					must(t, client.Connect(t.Context(), relayOf(id, conn, nodeAddr), answer))
					peer.Allow(true, false)
					client.Speak(calltest.Loud)
					time.Sleep(3 * calltest.VoiceInterval)
				}
				client.Crash()
			}
			time.Sleep(rtc.IdleTimeout + 3*time.Second)
			synctest.Wait()
			f.takeSent(0)
			runtime.GC()
			runtime.GC() // empties the pools
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			return runtime.NumGoroutine(), int64(stats.HeapAlloc)
		}
		goroutines, heap := crash(1, 10)
		goroutinesAfter, heapAfter := crash(11, 200)
		t.Logf("goroutines %d, then %d; heap %d, then %d", goroutines, goroutinesAfter, heap, heapAfter)
		// One peer takes over 100 KB. The runtime keeps the descriptors of goroutines.
		if goroutinesAfter > goroutines+5 || heapAfter > heap+2<<20 {
			t.Error("goroutines or memory remain")
		}
		ended, n := f.ended.Load(), f.relay.Stats().Allocations
		if ended != 210 || n != 0 || len(f.currentPeers()) != 0 {
			t.Errorf("%d peers ended, and %d allocations remain", ended, n)
		}
	})
}

// scriptedConn returns a number of RTP packets, and then an error.
type scriptedConn struct {
	net.PacketConn
	left int
	next func(n int) (port int, ssrc uint32)
}

func (c *scriptedConn) ReadFrom(p []byte) (int, net.Addr, error) {
	if c.left == 0 {
		return 0, nil, net.ErrClosed
	}
	c.left--
	port, ssrc := c.next(c.left)
	header := binary.BigEndian.AppendUint32([]byte{0x80, 111, 0, 0, 0, 0, 0, 0}, ssrc)
	return copy(p, header), &net.UDPAddr{Port: port}, nil
}

func TestAddressesAndSendersAreLimited(t *testing.T) {
	for want, next := range map[int]func(int) (int, uint32){
		100:          func(int) (int, uint32) { return 1, 1 },
		maxAddresses: func(n int) (int, uint32) { return n, 1 },
		maxSenders:   func(n int) (int, uint32) { return 1, uint32(n) },
	} {
		conn, got := &guardedConn{PacketConn: &scriptedConn{left: 100, next: next}}, 0
		for p := make([]byte, maxDatagram); ; got++ {
			if _, _, err := conn.ReadFrom(p); err != nil {
				break
			}
		}
		if got != want {
			t.Errorf("%d packets passed, want %d", got, want)
		}
	}
}

func TestStreamsAndReportsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		exceeded := 0
		newBuffer := newBufferFactory(func() { exceeded++ })
		for range maxStreams {
			newBuffer(packetio.RTPBufferPacket, 1)
		}
		buffer := newBuffer(packetio.RTCPBufferPacket, 1)
		passed := func(covered uint16) (n int) {
			report := make([]byte, 20)
			report[0], report[1] = 0x80|rtcp.FormatTCC, byte(rtcp.TypeTransportSpecificFeedback)
			binary.BigEndian.PutUint16(report[14:], covered)
			for range 2 * maxReportRate {
				if _, err := buffer.Write(report); err == nil {
					n++
				}
			}
			return n
		}
		got, want := fmt.Sprint(exceeded, passed(historySize+1), passed(10)), fmt.Sprint(1, 0, maxReportRate)
		if got != want {
			t.Errorf("excess streams, oversized reports and reports: got %s, want %s", got, want)
		}
	})
}
