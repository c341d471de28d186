package trunk

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/starling-im/starling/internal/feature/call/media"
)

// Nodes of different releases exchange frames, so their bytes must not change.
func TestFrameEncoding(t *testing.T) {
	p := media.Packet{Kind: media.Screen, Source: 0x01020304, Level: 5, Marker: true, Seq: 0x0607}
	p.Timestamp, p.Payload = 0x08090a0b, []byte("data")
	want := []byte("\xba\x78\x16\xbf\x8f\x01\xcf\xea\x01\x02\x85\x01\x02\x03\x04\x06\x07\x08\x09\x0a\x0bdata")
	if got := encodeFrame(idOf("abc"), p); !bytes.Equal(got, want) {
		t.Errorf("encoded as %x", got)
	}
	if id, got, ok := decodeFrame(want); !ok || id != idOf("abc") || !reflect.DeepEqual(got, p) {
		t.Errorf("decoded as %x %+v %v", id, got, ok)
	}
	newer := bytes.Clone(want)
	newer[8]++
	long := append(bytes.Clone(want), make([]byte, media.MaxPayload)...)
	for name, b := range map[string][]byte{"empty": nil, "short": want[:frameHeader-1], "newer": newer, "long": long} {
		if _, _, ok := decodeFrame(b); ok {
			t.Errorf("accepted the %s frame", name)
		}
	}
}
