package turnrelay

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"

	"github.com/pion/stun/v4"
)

// The formats of RFC 8489 and RFC 8656 that media needs. pion's decoders allocate for each packet.
const (
	stunHeader, attributeHeader, channelHeader = 20, 4, 4

	bindingRequest, sendIndication, dataIndication = 0x0001, 0x0016, 0x0017

	magicCookie = 0x2112a442
	familyIPv4  = 1
	// maxPacketBytes limits a packet from a client. Browsers stay below 1,300 bytes.
	maxPacketBytes = 1600
)

// messageType returns a STUN message's type or a ChannelData message's channel.
func messageType(p []byte) uint16 { return binary.BigEndian.Uint16(p) }

// bodyLength returns the length field of a STUN message, attribute or ChannelData message.
func bodyLength(p []byte) int { return int(binary.BigEndian.Uint16(p[2:])) }

func padded(n int) int { return (n + 3) &^ 3 }

// isSTUN reports whether p is a STUN request or indication. No QUIC packet starts with 0.
func isSTUN(p []byte) bool {
	return len(p) >= stunHeader && p[0] == 0 && binary.BigEndian.Uint32(p[4:]) == magicCookie && stunHeader+bodyLength(p) == len(p)
}

// mayBeChannelData reports whether p has the form of a ChannelData message, as a few QUIC packets do.
func mayBeChannelData(p []byte) bool {
	body := len(p) - channelHeader
	return body >= 0 && p[0]&0xc0 == 0x40 && (body == bodyLength(p) || body == padded(bodyLength(p)))
}

// attribute returns the part of a STUN message that holds an attribute's value, or nil.
func attribute(message []byte, want stun.AttrType) []byte {
	for p := message[stunHeader:]; len(p) >= attributeHeader; {
		end := attributeHeader + bodyLength(p)
		if padded(end) > len(p) {
			break
		}
		if messageType(p) == uint16(want) {
			return p[attributeHeader:end]
		}
		p = p[padded(end):]
	}
	return nil
}

// peerAddress returns the IPv4 XOR-PEER-ADDRESS of a STUN message, or the zero value.
func peerAddress(message []byte) netip.AddrPort {
	value := attribute(message, stun.AttrXORPeerAddress)
	if len(value) != 8 || value[1] != familyIPv4 {
		return netip.AddrPort{}
	}
	var ip [4]byte
	binary.BigEndian.PutUint32(ip[:], binary.BigEndian.Uint32(value[4:])^magicCookie)
	return netip.AddrPortFrom(netip.AddrFrom4(ip), binary.BigEndian.Uint16(value[2:])^magicCookie>>16)
}

func appendHeader(b []byte, kind uint16, length int) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, kind), uint16(length))
}

// appendValue appends a STUN attribute or a ChannelData message, which have the same layout.
func appendValue(b []byte, kind uint16, value []byte) []byte {
	var padding [3]byte
	return append(append(appendHeader(b, kind, len(value)), value...), padding[:padded(len(value))-len(value)]...)
}

func appendDataIndication(b []byte, peer netip.AddrPort, payload []byte) []byte {
	ip, address := peer.Addr().As4(), [8]byte{1: familyIPv4}
	binary.BigEndian.PutUint16(address[2:], peer.Port()^magicCookie>>16)
	binary.BigEndian.PutUint32(address[4:], binary.BigEndian.Uint32(ip[:])^magicCookie)
	b = appendHeader(b, dataIndication, 2*attributeHeader+len(address)+padded(len(payload)))
	b = binary.BigEndian.AppendUint32(b, magicCookie)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, rand.Uint32()), rand.Uint64()) // transaction ID
	return appendValue(appendValue(b, uint16(stun.AttrXORPeerAddress), address[:]), uint16(stun.AttrData), payload)
}
