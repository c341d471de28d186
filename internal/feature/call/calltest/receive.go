package calltest

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/starling-im/starling/internal/feature/call/media"
)

// startOfFrame is a bit in the first byte of a VP8 descriptor.
const startOfFrame = 0x10

// Packet is a packet that a client has received.
type Packet struct {
	Kind media.Kind
	// Source is the CSRC, and Slot the SSRC.
	Source, Slot uint32
	Seq          uint16
	Timestamp    uint32
	// Delay is the time since the source sent it.
	Delay time.Duration
	// KeyFrame marks the first packet of a keyframe.
	KeyFrame bool
	// Picture is the number of a screen's frame, of 15 bits.
	Picture uint16
}

func (c *Client) readTrack(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
	for {
		in, _, err := track.ReadRTP()
		if err != nil {
			return
		}
		p := Packet{Kind: media.Voice, Slot: in.SSRC, Seq: in.SequenceNumber, Timestamp: in.Timestamp}
		if track.Kind() == webrtc.RTPCodecTypeVideo {
			p.Kind = media.Screen
		}
		if len(in.CSRC) > 0 {
			p.Source = in.CSRC[0]
		}
		if n := len(in.Payload); n >= screenHeader+timeBytes {
			p.Delay = time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(in.Payload[n-timeBytes:]))))
			p.KeyFrame = in.Payload[0]&startOfFrame != 0 && in.Payload[screenHeader-1] == 0
			p.Picture = binary.BigEndian.Uint16(in.Payload[2:]) & 0x7fff
		}
		c.mu.Lock()
		for packets := range c.watchers {
			*packets = append(*packets, p)
		}
		c.mu.Unlock()
	}
}

// Record collects the packets that arrive from now on, until stop returns them.
func (c *Client) Record() (stop func() []Packet) {
	packets := new([]Packet)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watchers[packets] = true
	return func() []Packet {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.watchers, packets)
		return *packets
	}
}

// Watch waits for d, and returns the packets that arrived meanwhile.
func (c *Client) Watch(d time.Duration) []Packet {
	stop := c.Record()
	<-time.After(d)
	return stop()
}

// Hears waits for d, and returns the sources whose voice arrived meanwhile, in ascending order.
func (c *Client) Hears(d time.Duration) []uint32 { return Sources(c.Watch(d), media.Voice) }

// Sources returns the sources of the packets of one kind, in ascending order.
func Sources(packets []Packet, kind media.Kind) (sources []uint32) {
	for _, p := range packets {
		if p.Kind == kind && !slices.Contains(sources, p.Source) {
			sources = append(sources, p.Source)
		}
	}
	slices.Sort(sources)
	return sources
}
