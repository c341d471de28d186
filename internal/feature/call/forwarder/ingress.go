package forwarder

import (
	"bytes"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"
	"golang.org/x/time/rate"

	"github.com/starling-im/starling/internal/feature/call/media"
	"github.com/starling-im/starling/internal/feature/call/rtc"
)

const (
	// MaxVoiceBitRate and MaxScreenBitRate limit the payload that is forwarded from a participant, in
	// bits per second. They are above what the answer asks for, because encoders overshoot.
	MaxVoiceBitRate, MaxScreenBitRate = 64_000, 2_000_000
	// A packet counts for at least this many bytes, which limits the packet rate too.
	minVoiceCost, minScreenCost = 80, 250
	// burstSeconds of either rate may come at once, as after a stall or in a keyframe.
	burstSeconds = 2
	// levelDecay is how fast a level falls, in decibels per second. It rises at once. A speaker thus
	// keeps the slot between words.
	levelDecay = 60
	// maxDatagram is the size of pion's receive buffers.
	maxDatagram = 1500
)

// readTrack forwards one of the participant's tracks until the connection closes.
func (p *Peer) readTrack(track *webrtc.TrackRemote, receiver *webrtc.RTPReceiver) {
	switch {
	case track.Kind() == webrtc.RTPCodecTypeAudio && !p.hasVoice.Swap(true):
		go discardReports(receiver)
		p.readVoice(track, rtc.ExtensionID(receiver.GetParameters(), sdp.AudioLevelURI))
	case track.Kind() == webrtc.RTPCodecTypeVideo && !p.hasScreen.Swap(true):
		go discardReports(receiver)
		p.readScreen(track)
	}
}

// discardReports lets pion see the sender's reports, from whose echo the sender learns the round trip.
func discardReports(receiver *webrtc.RTPReceiver) {
	for buffer := make([]byte, maxDatagram); ; {
		if _, _, err := receiver.Read(buffer); err != nil {
			return
		}
	}
}

// readPackets passes on a track's packets up to a bit rate. handle must not keep a packet.
func (p *Peer) readPackets(track *webrtc.TrackRemote, bitRate, minCost int, handle func(*rtp.Packet, time.Time)) {
	limit := rate.NewLimiter(rate.Limit(bitRate/8), bitRate/8*burstSeconds)
	buffer, packet := make([]byte, maxDatagram), &rtp.Packet{}
	for {
		n, _, err := track.Read(buffer)
		if err != nil || p.isClosed() {
			return
		}
		if packet.Unmarshal(buffer[:n]) != nil || len(packet.Payload) > media.MaxPayload {
			continue
		}
		if now := time.Now(); limit.AllowN(now, max(len(packet.Payload), minCost)) {
			handle(packet, now)
		}
	}
}

func (p *Peer) readVoice(track *webrtc.TrackRemote, levelExtension uint8) {
	var meter levelMeter
	p.readPackets(track, MaxVoiceBitRate, minVoiceCost, func(in *rtp.Packet, now time.Time) {
		var header rtp.AudioLevelExtension
		if !p.maySpeak.Load() || header.Unmarshal(in.GetExtension(levelExtension)) != nil {
			return
		}
		level := meter.add(127-header.Level, now) // the header counts down from full scale
		if level < media.Audible {
			return
		}
		packet := p.packetOf(media.Voice, in)
		packet.Level = level
		p.call.forwardVoice(packet)
		p.call.send(packet)
	})
}

func (p *Peer) readScreen(track *webrtc.TrackRemote) {
	p.screenSSRC.Store(uint32(track.SSRC()))
	p.readPackets(track, MaxScreenBitRate, minScreenCost, func(in *rtp.Packet, _ time.Time) {
		if !p.mayShare.Load() {
			return
		}
		// Padding has no payload, but a viewer would take its sequence number for a loss.
		if packet := p.packetOf(media.Screen, in); p.call.forwardScreen(packet) {
			p.call.send(packet)
		}
	})
}

func (p *Peer) packetOf(kind media.Kind, in *rtp.Packet) media.Packet {
	return media.Packet{
		Kind: kind, Source: p.id, Marker: in.Marker,
		Seq: in.SequenceNumber, Timestamp: in.Timestamp, Payload: bytes.Clone(in.Payload),
	}
}

// readFeedback passes the participant's feedback on the screen to the peer's goroutine.
func (p *Peer) readFeedback(sender *webrtc.RTPSender) {
	for buffer := make([]byte, maxDatagram); ; {
		n, _, err := sender.Read(buffer)
		if err != nil {
			return
		}
		if packets, err := rtcp.Unmarshal(bytes.Clone(buffer[:n])); err == nil {
			offer(p.feedback, packets)
		}
	}
}

// levelMeter smooths the levels of one voice.
type levelMeter struct {
	level   float64
	updated time.Time
}

func (m *levelMeter) add(level uint8, now time.Time) uint8 {
	m.level = max(float64(level), m.level-levelDecay*now.Sub(m.updated).Seconds())
	m.updated = now
	return uint8(m.level)
}
