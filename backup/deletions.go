package backup

import "github.com/starling-im/starling/room"

// deletions is what a room's history shows as deleted.
type deletions struct {
	expired uint64 // the last seq that retention has deleted
	// deleted has the seqs of single deleted messages, and ranges all other deletions, by their Detail.Subject.
	deleted map[uint64]bool
	ranges  map[string]map[deletedRange]bool
}

func newDeletions() deletions {
	return deletions{deleted: map[uint64]bool{}, ranges: map[string]map[deletedRange]bool{}}
}

// deletedRange is the range of a Recall.
type deletedRange struct {
	first, last uint64
	of          contentKind
}

// contentKind is what a Recall deletes. The zero value means messages.
type contentKind struct {
	reactions bool
	setting   string
}

// noteDeletion records an Expire or a Recall.
func (h *deletions) noteDeletion(e *room.Event) {
	d := e.Detail
	last := min(max(d.Target, d.Upto), e.Seq)
	switch {
	case e.Kind == room.Expire:
		h.expired = max(h.expired, last)
	case d.Subject == "" && last == d.Target:
		h.deleted[last] = true
	default:
		if h.ranges[d.Subject] == nil {
			h.ranges[d.Subject] = map[deletedRange]bool{}
		}
		h.ranges[d.Subject][deletedRange{d.Target, last, contentKind{d.Undo, d.Key}}] = true
	}
}

// wasDeleted reports whether the cluster has deleted a user's content in e, which must have a Detail.
func (h *deletions) wasDeleted(e *room.Event, user string) bool {
	seq, kind := e.Seq, contentKind{}
	switch e.Kind {
	case room.Edit:
		seq = e.Detail.Target
	case room.React:
		kind.reactions = true
	case room.Join: // the same Recall removes a user from a merged join
		kind.reactions = e.Detail.Merged()
	case room.Set:
		kind.setting = e.Detail.Key
	case room.Describe: // member metadata ends with the membership, even under a hold
		return true
	}
	if kind == (contentKind{}) && (seq <= h.expired || h.deleted[seq]) {
		return true
	}
	for _, subject := range []string{user, ""} {
		for r := range h.ranges[subject] {
			if r.of == kind && r.first <= seq && seq <= r.last {
				return true
			}
		}
	}
	return false
}
