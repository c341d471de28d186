package attachment

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/starling-im/starling/room"
)

func numberedID(n int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, n))) }

func attaching(seq uint64, file string) *room.Event {
	return &room.Event{Seq: seq, Kind: room.Message, Detail: &room.Detail{Attachments: `[{"file_id":"` + file + `"}]`}}
}

// A search skips what the index does not list, so it must list every form of reference.
func TestIndexListsEveryMention(t *testing.T) {
	file, others := numberedID(0), ""
	for n := range 2 * maxMentionsPerEvent {
		others += numberedID(n+1) + " "
	}
	for name, e := range map[string]*room.Event{
		"attachment":    attaching(1, file),
		"escaped":       attaching(1, fmt.Sprintf(`\u%04x%s`, file[0], file[1:])),
		"bare":          {Seq: 1, Content: file},
		"within digits": {Seq: 1, Content: "%2f" + file + "0"},
		"among many":    {Seq: 1, Content: others + file},
		"metadata":      {Seq: 1, Detail: &room.Detail{Metadata: `{"cover":"` + file + `"}`}},
	} {
		x := newRoomIndex(1)
		if x.add(e); len(namesOf(e, file)) == 0 || !slices.Contains(x.mentions(parseContentID(file)).Seqs, 1) {
			t.Errorf("%s: the event is not listed", name)
		}
	}
}

func TestIndexFollowsDeletions(t *testing.T) {
	x, file := newRoomIndex(1), numberedID(0)
	x.add(attaching(1, file))
	x.add(attaching(2, file))
	x.add(&room.Event{Seq: 3, Kind: room.Edit, Content: numberedID(1), Detail: &room.Detail{Target: 1}})
	changed := x.prune(&room.Detail{Target: 1, Upto: 2}, func(seq uint64) bool { return seq != 2 })
	if id := parseContentID(file); len(changed) != 2 || !slices.Equal(x.attachments(id), []uint64{2}) || !slices.Equal(x.mentions(id).Seqs, []uint64{2, 1}) {
		t.Errorf("%d files changed, and the index has %+v", len(changed), x.mentions(id))
	}
	for n := range maxDeletedMentions {
		x.add(attaching(x.head+1, numberedID(n+2)))
	}
	if x.prune(&room.Detail{Target: 4, Upto: x.head}, func(uint64) bool { return true }); x.forgotten != 3 || x.size != 1 {
		t.Errorf("the index has %d mentions, and has forgotten those up to %d", x.size, x.forgotten)
	}
}

func TestFullIndexAppliesDeletions(t *testing.T) {
	x, id := newReferenceIndex(1, 1), room.ID{App: "demo", Room: "lobby"}
	r := x.open(id, 1)
	x.apply(id, r, attaching(1, numberedID(1)), nil)
	x.size.Store(maxIndexedReferences)
	later := []room.Event{*attaching(2, numberedID(2)), {Seq: 3, Kind: room.Recall, Detail: &room.Detail{Target: 1}}}
	if x.pruneAhead(id, r, later, func(uint64) bool { return true }); x.full() || r.head != 1 || r.pruned != 3 {
		t.Errorf("the index has size %d and head %d, and is pruned up to %d", x.size.Load(), r.head, r.pruned)
	}
}
