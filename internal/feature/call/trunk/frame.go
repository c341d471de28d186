package trunk

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/starling-im/starling/internal/feature/call/media"
)

// A frame is one packet between nodes. Numbers are big-endian.
//
//	0   call ID, first in every version so that a hub can route by it
//	8   frameVersion
//	9   kind
//	10  marker (the top bit) and level
//	11  source
//	15  sequence number
//	17  timestamp
//	21  payload
const (
	frameVersion = 1
	frameHeader  = 21
	markerBit    = 0x80
)

// A callID stands for a call's key in frames.
type callID [8]byte

func idOf(key string) callID {
	sum := sha256.Sum256([]byte(key))
	return callID(sum[:])
}

func encodeFrame(id callID, p media.Packet) []byte {
	level := min(p.Level, markerBit-1)
	if p.Marker {
		level |= markerBit
	}
	b := append(make([]byte, 0, frameHeader+len(p.Payload)), id[:]...)
	b = append(b, frameVersion, byte(p.Kind), level)
	b = binary.BigEndian.AppendUint32(b, p.Source)
	b = binary.BigEndian.AppendUint16(b, p.Seq)
	b = binary.BigEndian.AppendUint32(b, p.Timestamp)
	return append(b, p.Payload...)
}

// decodeFrame returns false for a malformed frame, or one of another version. The payload is part of b.
func decodeFrame(b []byte) (callID, media.Packet, bool) {
	if len(b) < frameHeader || len(b) > frameHeader+media.MaxPayload || b[8] != frameVersion {
		return callID{}, media.Packet{}, false
	}
	return callID(b), media.Packet{
		Kind:      media.Kind(b[9]),
		Marker:    b[10]&markerBit != 0,
		Level:     b[10] &^ markerBit,
		Source:    binary.BigEndian.Uint32(b[11:]),
		Seq:       binary.BigEndian.Uint16(b[15:]),
		Timestamp: binary.BigEndian.Uint32(b[17:]),
		Payload:   b[frameHeader:],
	}, true
}
