package room

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestDetailBoundaries(t *testing.T) {
	for _, c := range []struct{ valid, invalid Detail }{
		{Detail{Target: lastSeq - 1}, Detail{Target: lastSeq}},
		{Detail{Target: 5, Upto: 5}, Detail{Target: 5, Upto: 4}},
		{Detail{Target: 1, Upto: RangeEvents}, Detail{Target: 1, Upto: RangeEvents + 1}},
		{Detail{Role: Owner}, Detail{Role: Owner + 1}},
		{Detail{Everyone: Owner}, Detail{Everyone: Owner + 1}},
		{Detail{Until: maxTS}, Detail{Until: maxTS + 1}},
		{Detail{TTL: LongestTTL}, Detail{TTL: LongestTTL + 1}},
	} {
		if r := c.valid.wellFormed(); r != nil {
			t.Errorf("%+v: %v", c.valid, r)
		}
		if r := c.invalid.wellFormed(); codeOf(r) != CodeBadRequest {
			t.Errorf("%+v: %v", c.invalid, r)
		}
	}
}

func TestClientsCannotSendInternalKinds(t *testing.T) {
	for _, kind := range []Kind{News, Enter, kinds, Claim} {
		err := Command{ID: ID{"a", "r"}, User: "u", ClientMsgID: "1", Kind: kind}.Validate()
		if err == nil || !strings.Contains(err.Error(), "clients cannot send") {
			t.Errorf("%v: %v", kind, err)
		}
	}
}

func TestHiddenRangeBoundaries(t *testing.T) {
	h := Hidden{3, 5, 8, 8}
	for seq := uint64(1); seq <= 9; seq++ {
		if got, want := h.Covers(seq), seq >= 3 && seq <= 5 || seq == 8; got != want {
			t.Errorf("Covers(%d) = %v", seq, got)
		}
	}
	for seq, want := range map[uint64]Hidden{2: nil, 3: {3, 3}, 4: {3, 4}, 7: {3, 5}, 8: h} {
		if got := h.upto(seq); !slices.Equal(got, want) {
			t.Errorf("upto(%d) = %v, want %v", seq, got, want)
		}
	}
}

func TestThreadNamesItsFirstRepliers(t *testing.T) {
	var f Fold
	for i := range 2 * (RepliersNamed + 1) {
		f.reply(&Event{Seq: uint64(i + 2), User: fmt.Sprint("u", i/2)})
	}
	if len(f.Repliers) != RepliersNamed || f.Repliers[0] != "u0" || f.Repliers[1] != "u1" {
		t.Errorf("repliers: %q", f.Repliers)
	}
}

func TestUnpinRemovesTheMessageFromThePinnedList(t *testing.T) {
	g, id := newConsumerGroup(t, 1), ID{"a", "r"}
	g.apply(messageCommand(id, "u", "1", "x"))
	for _, undo := range []bool{false, true} {
		g.apply(Command{ID: id, User: "u", ClientMsgID: fmt.Sprint(undo), Kind: Pin, Rank: Owner, Detail: &Detail{Target: 1, Undo: undo}})
		if pinned, _, _ := History(g, parseJSON, id, Range{Pinned: true, Limit: 10, Bytes: 1 << 20}); (len(pinned) == 0) != undo {
			t.Errorf("undo %v leaves %+v", undo, pinned)
		}
	}
}

func TestBacklogsComeInPages(t *testing.T) {
	g := newConsumerGroup(t, 1)
	for _, name := range []string{"r1", "r2", "r3"} {
		c := messageCommand(ID{"a", name}, "u", "1", "x")
		c.Consumers = "bots,push"
		g.apply(c)
	}
	for limit, want := range []int{0, 1, 2, 3, 3} {
		if got := BacklogsAfter(g, "push", ID{}, limit); len(got) != want {
			t.Errorf("limit %d: %+v", limit, got)
		}
	}
}

func TestNewEpochResetsAConversationsOwnMessages(t *testing.T) {
	old := Conversation{Room: "r", Epoch: 1, Head: 9, Count: 9, Read: 8, ReadCount: 8, OwnMore: 4, OwnUpto: 7, Own: []uint64{9}, Mentions: []uint64{9}}
	next := Conversation{Room: "r", Epoch: 2, Head: 3, Count: 3}
	want := Conversation{Room: "r", Epoch: 2, Read: 3, ReadCount: 3}.merge(&next)
	if got := old.merge(&next); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMarkedTextMayBeEmpty(t *testing.T) {
	prints := strings.Repeat("p", PrintBytes)
	text := Marked(OpenedMark, prints, "")
	if mark, got, rest := Unmarked(text); mark != OpenedMark || got != prints || rest != "" {
		t.Errorf("Unmarked = %d, %q, %q", mark, got, rest)
	}
	if mark, _, rest := Unmarked(text[:len(text)-1]); mark != 0 || rest != text[:len(text)-1] {
		t.Errorf("a truncated digest has the mark %d", mark)
	}
}

func TestStoredBacklogMustDecode(t *testing.T) {
	for _, value := range [][]byte{{backlogVersion}, {backlogVersion, 1, 0xff}} {
		func() {
			defer func() {
				if r, _ := recover().(*Refusal); codeOf(r) != CodeInternal {
					t.Errorf("%v: %v", value, r)
				}
			}()
			decodeOwed(ID{"a", "r"}, Webhooks, value)
		}()
	}
}
