package room

import (
	"encoding/binary"
	"slices"
)

// An inbox counts unread messages as the difference of two message counts, less the messages in
// Conversation.Own. That list holds every counted message that is not unread for the user: their
// own, and those that were deleted. A call that was answered or declined counts as deleted here.

// maxRecount limits the events that Look reads to count exactly for one conversation.
const maxRecount = 10_000

// deletedBy returns the counted messages that an event has deleted.
func (t *fanout) deletedBy(recall *Event) (seqs []uint64) {
	d := recall.Detail
	if recall.respondsToCall() && t.isCounted(d.Target) {
		return []uint64{d.Target}
	}
	if recall.Kind != Recall || d.erases() {
		return nil
	}
	for seq := d.Target; seq <= max(d.Target, min(d.Upto, recall.Seq-1)); seq++ {
		if loadFold(t, t.id, seq).Recalled == recall.Seq && t.isCounted(seq) {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// deletedBetween returns the counted messages after one seq and up to another that are deleted. It
// looks at the first maxRecount messages that were changed in any way.
func (t *fanout) deletedBetween(after, upto uint64) []uint64 {
	var recalled, firstEdits, seqs []uint64
	n := 0
	t.Scan(appendSeqKey(nil, tableFold, t.id, after+1), appendSeqKey(nil, tableFold, t.id, upto+1), func(key, value []byte) bool {
		if f := must(decodeFold(value)); f.Recalled != 0 {
			recalled = append(recalled, seqOfKey(key))
		} else if t.state.Access == Direct && len(f.Edits) > 0 {
			firstEdits = append(firstEdits, f.Edits[0])
		}
		n++
		return n < maxRecount
	})
	for _, seq := range firstEdits {
		if e, _ := loadEvent(t, t.decode, t.id, seq); e.respondsToCall() {
			recalled = append(recalled, e.Detail.Target)
		}
	}
	slices.Sort(recalled)
	for _, seq := range recalled {
		if t.isCounted(seq) {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// isCounted reports whether an event is a message that can be unread.
func (t *fanout) isCounted(seq uint64) bool { return t.counted(seq) > t.counted(seq-1) }

func seqOfKey(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }
