package room

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// seal returns a text that is marked as encrypted, without encrypting it.
func seal(text string, prints ...byte) string {
	all := ""
	for _, p := range prints {
		all += strings.Repeat(string([]byte{p}), PrintBytes)
	}
	return Marked(SealedMark, all, "sealed "+text)
}

// A retry is recognized by its digests, whatever its ciphertext. Clients cannot send marked texts.
func TestEncryptedRetriesMatchByDigest(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	id := ID{"a", "r"}
	for i, c := range []struct {
		text string
		seq  uint64
		code string
	}{
		{seal("once", 1, 2), 1, ""}, {seal("again", 1, 2), 1, ""}, {seal("by another key", 3, 1), 1, ""},
		{seal("other words", 4, 5), 0, CodeConflict}, {"plain", 0, CodeConflict}, {seal("by the second alone", 2), 0, CodeConflict},
	} {
		command := messageCommand(id, "u", "1", c.text)
		r := m.Apply(s, int64(i), [][]byte{command.Append(nil)})[0].(Result)
		if codeOf(r.Refusal) != c.code || r.Ack.Seq != c.seq || r.Ack.Duplicate != (i > 0 && c.code == "") {
			t.Errorf("%q: %+v", c.text, r)
		}
		if err := command.Validate(); (err == nil) != (c.text == "plain") {
			t.Errorf("Validate(%q) = %v", c.text, err)
		}
	}
	long := messageCommand(id, "u", "2", seal(strings.Repeat("x", ContentBytes+SealBytes), 1))
	if r := m.Apply(s, 9, [][]byte{long.Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeTooLarge {
		t.Errorf("a text that is too long: %v", r.Refusal)
	}
	broken := messageCommand(id, "u", "3", "\xff\x09 no text")
	if r := m.Apply(s, 9, [][]byte{broken.Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeBadRequest {
		t.Errorf("content that is neither UTF-8 nor encrypted: %v", r.Refusal)
	}
}

// Reseal replaces only texts with the same payload hash, and leaves the room's state unchanged.
func TestReseal(t *testing.T) {
	s, m := newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON})
	id := ID{"a", "r"}
	for i := range 4 {
		m.Apply(s, int64(i), [][]byte{messageCommand(id, "u", fmt.Sprint(i), "plain").Append(nil)})
	}
	recall := Command{ID: id, User: "u", ClientMsgID: "gone", Kind: Recall, Detail: &Detail{Target: 4}}
	if r := m.Apply(s, 5, [][]byte{recall.Append(nil)})[0].(Result); r.Refusal != nil {
		t.Fatal(r.Refusal)
	}
	before, _ := Load(s, id)
	events := make([]Event, 4)
	for i := range events {
		events[i], _ = m.read(s, id, uint64(i+1))
		events[i].Keep(id)
		_, prints, _ := Unmarked(events[i].Content)
		events[i].Content = Marked(SealedMark, prints, "now sealed")
	}
	events[1].Content = seal("other words", 1)
	events[2].Content = "other words"
	events[3].Content = seal("what is gone", 1)
	c, taken := Resealed(id, events)
	if r := m.Apply(s, 6, [][]byte{c.Append(nil)})[0].(Result); taken != 4 || r.Refusal != nil || r.Ack.Seq != 1 {
		t.Errorf("of %d events: %+v", taken, r)
	}
	after, _ := Load(s, id)
	for i, want := range []string{"now sealed", "plain", "plain", ""} {
		e, _ := m.read(s, id, uint64(i+1))
		if _, _, text := Unmarked(e.Content); text != want {
			t.Errorf("event %d is %q", e.Seq, e.Content)
		}
	}
	if !bytes.Equal(before.Append(nil), after.Append(nil)) {
		t.Errorf("the room was %+v, is %+v", before, after)
	}
	c.ID.Room = "none"
	if r := m.Apply(s, 7, [][]byte{c.Append(nil)})[0].(Result); codeOf(r.Refusal) != CodeNotFound {
		t.Errorf("in no room: %+v", r)
	}
}
