package wire

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// CheckLine validates the text of an ephemeral message: it must be UTF-8 of at most LineBytes
// bytes.
func CheckLine(text string) error {
	switch {
	case len(text) > LineBytes:
		return TooLarge("the live message", uint64(len(text)), LineBytes)
	case !utf8.ValidString(text):
		return Errorf(CodeBadRequest, "the live message is not valid UTF-8")
	}
	return nil
}

// Field numbers of Frame.signals, Signals.follow and Signals.said.
const (
	frameSignals  = 19
	signalsFollow = 1
	signalsSaid   = 9
)

// EncodeSignals encodes the part of a Signals frame that all subscribers of a room share. s.Follow
// and s.Said must be zero; [AppendSignals] adds them for each subscription.
func EncodeSignals(s *Signals) []byte {
	b, err := s.MarshalVT()
	if err != nil {
		panic("wire: " + err.Error()) // only if s is modified concurrently
	}
	return b
}

// AppendSignals appends to dst a Signals frame for the subscription with the ID follow. encoded
// comes from [EncodeSignals], and ephemeralCount becomes Signals.Said. The bytes are identical to
// those of [AppendMessage] for the same frame.
func AppendSignals(dst []byte, follow, ephemeralCount uint64, encoded []byte) []byte {
	body := sizeVarint(follow) + len(encoded) + sizeVarint(ephemeralCount)
	dst = appendHeader(dst, 0, protowire.SizeTag(frameSignals)+protowire.SizeBytes(body))
	dst = protowire.AppendTag(dst, frameSignals, protowire.BytesType)
	dst = protowire.AppendVarint(dst, uint64(body))
	dst = appendVarint(dst, signalsFollow, follow)
	dst = append(dst, encoded...)
	return appendVarint(dst, signalsSaid, ephemeralCount)
}

// sizeVarint returns the encoded size of a varint field with a number below 16. Zero is omitted.
func sizeVarint(v uint64) int {
	if v == 0 {
		return 0
	}
	return 1 + protowire.SizeVarint(v)
}

func appendVarint(dst []byte, field protowire.Number, v uint64) []byte {
	if v == 0 {
		return dst
	}
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), v)
}
