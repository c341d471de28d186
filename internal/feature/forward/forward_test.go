package forward

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestCopyExpiresNoLaterThanSource(t *testing.T) {
	src := source{Event: room.Event{User: "alice", TS: 100_000, Detail: &room.Detail{TTL: 60}}}
	for _, c := range []struct {
		now       int64
		own, want uint64 // 0 = refused
	}{{130_500, 0, 29}, {130_500, 10, 10}, {130_500, 3600, 29}, {50_000, 0, 60}, {159_500, 0, 0}} {
		got, err := src.copyInto(room.Command{Detail: &room.Detail{TTL: c.own}}, c.now)
		if (wire.Code(err) == wire.CodeNotFound) != (c.want == 0) || got.Detail.TTL != c.want {
			t.Errorf("%+v: got TTL %d, %v", c, got.Detail.TTL, err)
		}
	}
}

func TestCopyFitsIntoOneMessage(t *testing.T) {
	src := source{Event: room.Event{Content: strings.Repeat("x", room.ContentBytes), Detail: &room.Detail{Attachments: "[]"}}}
	_, err := src.copyInto(room.Command{Detail: &room.Detail{Metadata: strings.Repeat("x", room.MetadataBytes)}}, 0)
	if wire.Code(err) != wire.CodeTooLarge {
		t.Errorf("got %v, want too_large", err)
	}
}

// plainSend returns a function that passes an ordinary message through the pre-send step.
func plainSend(passed *int) func() {
	step := New(Config{}).PreSend()
	c := room.Command{ID: room.ID{App: "demo", Room: "lobby"}, User: "alice", Kind: room.Message, Content: "hello"}
	return func() {
		if plan, err := step.Plan(c); err == nil && plan.Wait == nil && plan.Command.Content == c.Content {
			*passed++
		}
	}
}

func TestPlainSendDoesNotAllocate(t *testing.T) {
	passed := 0
	if allocations := testing.AllocsPerRun(10, plainSend(&passed)); allocations != 0 || passed != 11 {
		t.Errorf("%v allocations, and %d of 11 sends passed", allocations, passed)
	}
}

func BenchmarkPlainSend(b *testing.B) {
	for send := plainSend(new(int)); b.Loop(); {
		send()
	}
}
