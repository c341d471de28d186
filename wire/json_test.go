package wire

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// invalidFrames are typical mistakes of JSON clients.
var invalidFrames = []string{
	`hello`, `{"id": 1, "hello": {"token": "t"}`, `[]`, `{}`, `{"id": 7}`,
	`{"id": 7, "helo": {"token": "t"}}`, `{"id": "7", "publish": {"room": "r", "txt": "hi"}}`,
	`{"id": 7, "follow": {"room": 7}}`, `{"id": 7, "follow": {"room": "r", "after_seq": -1}}`, `{"id": 7, "follow": {"room": "r", "room": "s"}}`,
	`{"id": 7, "publish": {"kind": "shout"}}`, `{"id": 7, "publish": {"kind": "KIND_MESSAGE"}}`, `{"id": 7, "publish": {"trace": "?"}}`,
	`{"id": 7, "follow": {}, "publish": {}}`,
}

// testdata/json.golden has the JSON frames and error messages that users see.
func TestGoldenJSON(t *testing.T) {
	var got strings.Builder
	for _, f := range frames() {
		fmt.Fprintf(&got, "%s\n", appendJSON(nil, f))
	}
	for _, text := range invalidFrames {
		f, err := DecodeJSON([]byte(text))
		if Code(err) != CodeBadRequest {
			t.Errorf("%s: %v", text, err)
		}
		fmt.Fprintf(&got, "\n%s\n%s\n", text, appendJSON(nil, &Frame{Id: f.Id, Body: &Frame_Error{AsError(err)}}))
	}
	golden := filepath.Join("testdata", "json.golden")
	if *update {
		if err := os.WriteFile(golden, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the JSON has changed:\n%s", got.String())
	}
}

func TestStreamFramesAsJSON(t *testing.T) {
	for _, text := range []string{
		`{"id":1,"publish":{"room":"r","kind":"edit","detail":{"target_seq":2,"stream":{"state":"too_long","attempt":1}}}}`,
		`{"id":2,"append":{"room":"r","seq":2,"offset":3,"text":"é"}}`, `{"id":2,"appended":{"offset":5,"state":"open"}}`,
		`{"id":3,"read_stream":{"follow":1,"seq":2}}`, `{"id":3,"delta":{"offset":3,"text":"é"}}`, `{"id":4,"cancel_stream":{"room":"r","seq":2}}`,
	} {
		if f, err := DecodeJSON([]byte(text)); err != nil || string(appendJSON(nil, f)) != text {
			t.Errorf("%s comes back as %s, %v", text, appendJSON(nil, f), err)
		}
	}
}

// fill sets all fields of a message, and of those in it.
func fill(m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
			continue
		}
		one := func() protoreflect.Value {
			switch f.Kind() {
			case protoreflect.MessageKind:
				v := m.NewField(f)
				if f.IsList() {
					v = v.List().NewElement()
				}
				fill(v.Message())
				return v
			case protoreflect.EnumKind:
				return protoreflect.ValueOfEnum(protoreflect.EnumNumber(f.Enum().Values().Len() - 1))
			case protoreflect.StringKind:
				return protoreflect.ValueOfString("\"é\\\n\u2028</" + string(f.Name()))
			case protoreflect.BytesKind:
				return protoreflect.ValueOfBytes([]byte{0, 255, byte(f.Number())})
			case protoreflect.BoolKind:
				return protoreflect.ValueOfBool(true)
			case protoreflect.Int64Kind:
				return protoreflect.ValueOfInt64(-1 << 53)
			case protoreflect.Uint32Kind:
				return protoreflect.ValueOfUint32(1<<32 - 1)
			}
			return protoreflect.ValueOfUint64(1<<64 - 1)
		}
		if f.IsMap() {
			m.Mutable(f).Map().Set(protoreflect.ValueOfString("\"é").MapKey(), protoreflect.ValueOfInt64(-1<<53))
			continue
		}
		if !f.IsList() {
			m.Set(f, one())
			continue
		}
		list := m.Mutable(f).List()
		list.Append(one())
		list.Append(one())
	}
}

// Every field of every frame survives a round trip through JSON.
func TestJSONHasAllFields(t *testing.T) {
	bodies := new(Frame).ProtoReflect().Descriptor().Oneofs().Get(0).Fields()
	var texts Texts
	for i := range bodies.Len() {
		f := &Frame{Id: 7}
		body := f.ProtoReflect().Mutable(bodies.Get(i)).Message()
		fill(body)
		for range 2 { // converted, then cached
			text, rest, err := texts.Next(nil, AppendMessage(AppendMessage(nil, f), f))
			if err != nil || len(rest) != len(AppendMessage(nil, f)) {
				t.Fatalf("%v, %d bytes are left", err, len(rest))
			}
			if got, err := DecodeJSON(text); err != nil || !proto.Equal(got, f) {
				t.Errorf("%s\nis %v, %v\nand was %v", text, got, err, f)
			}
		}
	}
}

// Subscribers share one cached JSON text per event, until newer events evict it.
func TestTextsAreShared(t *testing.T) {
	var texts Texts
	event := func(seq uint64) []byte {
		return EncodeEvent(&Event{Seq: seq, User: "alice", Content: strings.Repeat("x", Content-1) + "\xff"})
	}
	text := func(follow, seq uint64) string {
		b, rest, err := texts.Next(nil, AppendRun(nil, follow, Run([][]byte{event(seq)})))
		if err != nil || len(rest) > 0 || !utf8.Valid(b) {
			t.Fatalf("%v, %d bytes are left", err, len(rest))
		}
		return string(b)
	}
	first := text(7, 1)
	if got := text(8, 1); got != strings.Replace(first, "7", "8", 1) || texts.bytes > 3*Content {
		t.Errorf("another subscription has %.60s…, and %d bytes are kept", got, texts.bytes)
	}
	for seq := range uint64(1000) {
		text(7, seq)
		if texts.bytes > maxGenerationBytes+3*Content {
			t.Fatalf("%d bytes are kept after %d events", texts.bytes, seq)
		}
	}
	if text(7, 1) != first {
		t.Error("the text differs after eviction")
	}
}

// FuzzJSON checks the round trip from a frame to JSON and back.
func FuzzJSON(f *testing.F) {
	for _, frame := range frames() {
		f.Add(AppendMessage(nil, frame)[headerLen:])
	}
	f.Fuzz(func(t *testing.T, payload []byte) {
		frame := new(Frame)
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(payload, frame) != nil || frame.Body == nil {
			return
		}
		text := appendJSON(nil, frame)
		if got, err := DecodeJSON(text); err != nil || !proto.Equal(got, frame) {
			t.Errorf("%s\nis %v, %v\nand was %v", text, got, err, frame)
		}
	})
}

// FuzzDecodeJSON decodes arbitrary client input.
func FuzzDecodeJSON(f *testing.F) {
	for _, frame := range frames() {
		f.Add(string(appendJSON(nil, frame)))
	}
	for _, text := range invalidFrames {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		frame, err := DecodeJSON([]byte(text))
		if err != nil {
			if Code(err) != CodeBadRequest || frame == nil {
				t.Errorf("%q: %v, %v", text, frame, err)
			}
			return
		}
		if got, err := DecodeJSON(appendJSON(nil, frame)); err != nil || !proto.Equal(got, frame) {
			t.Errorf("%q is %v, and then %v, %v", text, frame, got, err)
		}
	})
}

func BenchmarkTexts(b *testing.B) {
	event := EncodeEvent(frames()[9].GetEvents().Events[0])
	frame := AppendRun(nil, 7, Run([][]byte{event}))
	for name, shared := range map[string]bool{"shared": true, "alone": false} {
		b.Run(name, func(b *testing.B) {
			var texts Texts
			var dst []byte
			for b.Loop() {
				if !shared {
					texts.current = nil
				}
				dst, _, _ = texts.Next(dst[:0], frame)
			}
		})
	}
}
