package room

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// Check verifies a room's stored data: events have no gaps up to the last seq, each has exactly one
// deduplication receipt (except in inboxes), and the member count is right. A room that does not
// exist must have no such data. Check reads the room's whole history.
func Check(r Reader, id ID) error {
	s, _ := Load(r, id)
	if s.Deleted { // its events may be partly removed
		return nil
	}
	if group, ok := Moved(r, id); ok && s.Access != 0 {
		return fmt.Errorf("%v: stored in this group, but belongs in group %d", id, group)
	}
	if err := checkEvents(r, id, s.Head); err != nil {
		return fmt.Errorf("%v: %w", id, err)
	}
	if err := checkReceipts(r, id, s); err != nil && s.Access != Inbox {
		return fmt.Errorf("%v: %w", id, err)
	}
	members := uint32(0)
	prefix := appendKey(nil, tableMember, id)
	r.Scan(prefix, prefixEnd(prefix), func(_, value []byte) bool {
		if must(decodeStanding(value)).Role >= Member {
			members++
		}
		return true
	})
	if members != s.Members {
		return fmt.Errorf("%v: %d members are stored, but the member counter is %d", id, members, s.Members)
	}
	return nil
}

func checkEvents(r Reader, id ID, head uint64) (err error) {
	prefix := appendKey(nil, tableEvent, id)
	last := uint64(0)
	r.Scan(prefix, prefixEnd(prefix), func(key, value []byte) bool {
		if len(key) != len(prefix)+8 {
			err = fmt.Errorf("event after seq %d has a key of %d bytes", last, len(key))
			return false
		}
		seq := binary.BigEndian.Uint64(key[len(prefix):])
		if seq != last+1 {
			err = fmt.Errorf("event %d is stored directly after event %d", seq, last)
			return false
		}
		if r := checkFormat("event", value, eventVersion, 0); r != nil {
			err = r
			return false
		}
		last = seq
		return true
	})
	if err == nil && last != head {
		err = fmt.Errorf("the last stored event is %d, but the room's last seq is %d", last, head)
	}
	return err
}

func checkReceipts(r Reader, id ID, s State) (err error) {
	prefix := appendKey(nil, tableReceipt, id)
	// checkEvents has verified s.Head, so a damaged state cannot cause a huge allocation.
	seen := make([]bool, s.Head)
	count := uint64(0)
	r.Scan(prefix, prefixEnd(prefix), func(_, value []byte) bool {
		var receipt Receipt
		if receipt, err = decodeReceipt(value); err != nil {
			return false
		}
		switch seq := receipt.Seq; {
		case seq == 0 || seq > s.Head:
			err = fmt.Errorf("a deduplication record refers to event %d, but the room's last seq is %d", seq, s.Head)
		case seen[seq-1] && lastMerged(r, id, seq).seq != seq:
			err = fmt.Errorf("event %d has two deduplication records", seq)
		case receipt.MsgID.TS() > s.TS:
			err = fmt.Errorf("the deduplication record of event %d is newer than the room's state", seq)
		default:
			seen[seq-1] = true
			count++
		}
		return err == nil
	})
	if err == nil && count != s.Head+lastMerged(r, id, s.Head).extra {
		err = fmt.Errorf("the room has %d deduplication records for %d events", count, s.Head)
	}
	return err
}

// Hash returns a hash of all rooms of a group. Replicas that applied the same
// commands have the same hash; it reads one small value per room.
func Hash(r Reader) [32]byte {
	h := sha256.New()
	var length []byte
	for _, table := range []byte{tableGroupEpoch, tableMoved, tablePlacement, tableState, tableTransit} {
		r.Scan([]byte{table}, []byte{table + 1}, func(key, value []byte) bool {
			length = binary.AppendUvarint(length[:0], uint64(len(key)))
			h.Write(length)
			h.Write(key)
			h.Write(value)
			return true
		})
	}
	return [32]byte(h.Sum(nil))
}
