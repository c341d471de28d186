package entry

import (
	"encoding/base64"
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

func TestEncoding(t *testing.T) {
	revocation := directory.Expel("demo", "ana", 5, 1<<45)
	entries := []Entry{OfRevocation(revocation), OfSuspension(directory.NewSuspension("bo", 7, true)), {Key{SignOut, DeviceID("bo", "phone")}, 1, 2}}
	text := Encode(entries)
	got, err := Decode(text)
	if err != nil || !slices.Equal(got, entries) || got[0].Expelled("demo") != revocation || got[1].ID != UserID("bo") || !got[1].Lifted() {
		t.Fatalf("got %v, %v", got, err)
	}
	whole, _ := base64.RawStdEncoding.DecodeString(Encode(entries[:1]))
	for size := 2; size < len(whole); size++ {
		if _, err := Decode(base64.RawStdEncoding.EncodeToString(whole[:size])); err == nil {
			t.Errorf("%d of %d bytes were accepted", size, len(whole))
		}
	}
	if _, err := Decode("BA"); wire.Code(err) != wire.CodeNewerFormat {
		t.Errorf("format 4: %v", err)
	}
}

// Release 0.6.0 reads only format 1, and 0.7.0 up to format 2.
func TestOnlyNewKindsNeedNewFormats(t *testing.T) {
	for kind, want := range map[Kind]byte{Suspension: 1, Deactivation: 2, Erasing: 3} {
		entries := []Entry{{Key{SignOut, UserID("al")}, 1, 2}, {Key{kind, UserID("bo")}, 7, 0}}
		text := Encode(entries)
		raw, _ := base64.RawStdEncoding.DecodeString(text)
		if got, err := Decode(text); err != nil || !slices.Equal(got, entries) || raw[0] != want {
			t.Errorf("kind %c has format %d, and is read as %v, %v", kind, raw[0], got, err)
		}
	}
}

func TestSuspensionWinsATie(t *testing.T) {
	suspended, lifted := OfSuspension(directory.NewSuspension("bo", 7, false)), OfSuspension(directory.NewSuspension("bo", 7, true))
	if suspended.Merge(lifted) != suspended || lifted.Merge(suspended) != suspended || lifted.Merge(Entry{}) != lifted {
		t.Error("the result depends on the order")
	}
}
