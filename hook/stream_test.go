package hook

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/room"
)

func TestEventsOfStreamedMessages(t *testing.T) {
	for want, e := range map[string]room.Event{
		`"detail":{"stream":{"state":"open"}}`: {Kind: room.Message, Detail: &room.Detail{Stream: &room.Stream{State: room.StreamOpen}}},
		`"content":"hi","detail":{"target_seq":7,"stream":{"state":"too_long","attempt":1,"output_tokens":9}}`: {
			Kind: room.Edit, Content: "hi", Detail: &room.Detail{Target: 7, Stream: &room.Stream{State: room.StreamTooLong, Attempt: 1, OutputTokens: 9}},
		},
	} {
		if got := string(Encode(room.ID{App: "demo", Room: "team"}, 1, e)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
