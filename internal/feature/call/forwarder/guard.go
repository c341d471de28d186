package forwarder

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync/atomic"

	"github.com/pion/rtcp"
	"github.com/pion/transport/v5/packetio"
	"golang.org/x/time/rate"
)

// pion keeps state for each address and each SSRC that a client uses, without a limit. This file
// sets those limits.
const (
	// maxAddresses limits the allocations from which one peer takes packets during its life.
	maxAddresses = 32
	// maxSenders limits the SSRCs that a client sends as. Browsers use up to six.
	maxSenders = 16
	// maxStreams limits the streams of RTP and RTCP, which pion also creates for each SSRC that a
	// report mentions. A peer with more is closed.
	maxStreams = 48
	// These limit the bytes that wait in one stream.
	rtpBufferBytes, rtcpBufferBytes = 256 << 10, 8 << 10
	// maxReportRate limits the RTCP packets of a stream, per second.
	maxReportRate = 200
)

// guardedConn drops packets beyond maxAddresses and maxSenders. It has one reader.
type guardedConn struct {
	net.PacketConn
	ports   []int // relayed addresses differ only in their ports
	senders []uint32
}

// ReadFrom implements net.PacketConn.
func (c *guardedConn) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, from, err := c.PacketConn.ReadFrom(p)
		if err != nil {
			return 0, nil, err
		}
		if !admit(&c.ports, from.(*net.UDPAddr).Port, maxAddresses) {
			continue
		}
		if ssrc, ok := senderOf(p[:n]); !ok || admit(&c.senders, ssrc, maxSenders) {
			return n, from, nil
		}
	}
}

// admit reports whether v is among the first distinct values, of which there may be limit.
func admit[T comparable](seen *[]T, v T, limit int) bool {
	if len(*seen) < limit && !slices.Contains(*seen, v) {
		*seen = append(*seen, v)
	}
	return slices.Contains(*seen, v)
}

// senderOf returns the SSRC of an SRTP or SRTCP packet, which is not encrypted. RFC 7983 and RFC 5761
// say how to recognize both.
func senderOf(p []byte) (uint32, bool) {
	switch {
	case len(p) < 12 || p[0]>>6 != 2:
		return 0, false
	case p[1] >= 192 && p[1] <= 223:
		return binary.BigEndian.Uint32(p[4:]), true
	}
	return binary.BigEndian.Uint32(p[8:]), true
}

// newBufferFactory returns one peer's webrtc.SettingEngine.BufferFactory. It calls exceeded for each
// stream beyond maxStreams.
func newBufferFactory(exceeded func()) func(packetio.BufferPacketType, uint32) io.ReadWriteCloser {
	var streams atomic.Int32
	return func(kind packetio.BufferPacketType, _ uint32) io.ReadWriteCloser {
		if streams.Add(1) > maxStreams {
			exceeded()
		}
		b := &streamBuffer{Buffer: packetio.NewBuffer()}
		b.SetLimitSize(rtpBufferBytes)
		if kind == packetio.RTCPBufferPacket {
			b.SetLimitSize(rtcpBufferBytes)
			b.reports = rate.NewLimiter(maxReportRate, maxReportRate)
		}
		return b
	}
}

// streamBuffer holds the decrypted packets of one stream.
type streamBuffer struct {
	*packetio.Buffer
	reports *rate.Limiter // nil for RTP
}

// Read waits for a packet.
func (b *streamBuffer) Read(p []byte) (int, error) {
	n, _, err := b.Buffer.Read(p, nil)
	return n, err
}

// Write adds a packet, or drops it.
func (b *streamBuffer) Write(p []byte) (int, error) {
	if b.reports != nil && (reportedPackets(p) > historySize || !b.reports.Allow()) {
		return 0, packetio.ErrFull
	}
	return b.Buffer.Write(p, nil)
}

// reportedPackets returns how many packets a report of arrival times claims to cover, or 0 for other
// RTCP. pion's parser allocates for each before it checks the length.
func reportedPackets(p []byte) int {
	const countOffset = 14
	var header rtcp.Header
	if len(p) < countOffset+2 || header.Unmarshal(p) != nil {
		return 0
	}
	if header.Type != rtcp.TypeTransportSpecificFeedback || header.Count != rtcp.FormatTCC {
		return 0
	}
	return int(binary.BigEndian.Uint16(p[countOffset:]))
}
