package inbox

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/room"
)

func updateFor(user string, head uint64) room.Command {
	return room.Command{User: user, Detail: &room.Detail{Conversation: &room.Conversation{Head: head}}}
}

func TestUnreachableInboxHoldsTheCheckpointOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p fanoutProgress
		p.skipTo(3)
		missed := map[string]bool{"bob": true}
		got := p.finishRound(fanoutRound{updates: []room.Command{updateFor("ann", 5), updateFor("bob", 5)}, seq: 5, head: 5}, missed)
		if p.seq != 5 || got.Delivered != 3 || time.Until(got.RetryAt) != fanoutInterval {
			t.Errorf("after a miss: seq %d, %+v", p.seq, got)
		}
		retry := fanoutRound{retries: []room.Command{updateFor("bob", 5)}, head: 5}
		if got = p.finishRound(retry, missed); got.Delivered != 3 || time.Until(got.RetryAt) != 2*fanoutInterval {
			t.Errorf("after a failed retry: %+v", got)
		}
		if got = p.finishRound(retry, nil); got.Delivered != 5 || !got.RetryAt.IsZero() || got.More {
			t.Errorf("after a successful retry: %+v", got)
		}
	})
}

func TestLargeRoomIsPagedAndPaced(t *testing.T) {
	var p fanoutProgress
	updates := make([]room.Command, 3*inboxesPerSecond)
	if got := p.finishRound(fanoutRound{updates: updates, seq: 5, page: "m", head: 5}, nil); got.Delivered != 0 || !got.More || got.Pause != fanoutInterval {
		t.Errorf("after the first page: %+v", got)
	}
	// The first page has not received events 6 and 7.
	if got := p.finishRound(fanoutRound{updates: updates, seq: 7, head: 7}, nil); got.Delivered != 5 || !got.More || got.Pause != 3*time.Second {
		t.Errorf("after the last page: %+v", got)
	}
	if got := p.finishRound(fanoutRound{seq: 6, head: 7}, nil); got.Delivered != 6 || !got.More || got.Pause != 0 {
		t.Errorf("after events that concern nobody: %+v", got)
	}
}

func TestBacklogOfNewMembersIsNotPaused(t *testing.T) {
	for head, want := range map[uint64]time.Duration{5: maxDerivedPause, 500: pagePause} {
		round := fanoutRound{updates: make([]room.Command, 1000), seq: 5, head: head, derived: true, prompt: true}
		if got := new(fanoutProgress).finishRound(round, nil).Pause; got != want {
			t.Errorf("with the head %d, the pause is %v, want %v", head, got, want)
		}
	}
}
