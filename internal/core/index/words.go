package index

import (
	"encoding/binary"
	"slices"

	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// Every user searches all public channels, so the index lists the channels that have each word.

// Listed is the bit of a key that makes the index list its channels. That costs an entry in the store
// for each of them, so numerous keys, such as pairs of words, must not have it.
const Listed = 1

// maxSkips is how many channels in a row a selection rules out. It includes the next one unchecked,
// which bounds the work for a page.
const maxSkips = 16

// IsOpen reports whether a room needs no membership, so that no inbox lists it.
func IsOpen(state *room.State) bool { return state.Access == room.Open || state.Access == room.Live }

// IsChannel reports whether a room has members, and others may read it too.
func IsChannel(state *room.State) bool {
	return !IsOpen(state) && state.Needs(room.Reading) <= room.Outsider
}

// PublicWith selects an app's open rooms, and those of its channels that may meet all needs, as in [View.Find].
func PublicWith(app string, needs [][]uint64) Selection {
	unlisted := func(key uint64) bool { return key&Listed == 0 }
	needs = slices.DeleteFunc(slices.Clone(needs), func(keys []uint64) bool { return slices.ContainsFunc(keys, unlisted) })
	if len(needs) == 0 {
		return Selection{App: app, Tags: []Tag{Open, Public}}
	}
	return Selection{App: app, Tags: []Tag{Open}, needs: needs}
}

func wordKey(app string, hash uint32, name string) []byte {
	return append(binary.BigEndian.AppendUint32(appKey(tableWord, app), hash), name...)
}

// appendListed appends the listed hashes of postings, if the room is a channel.
func (h *header) appendListed(hashes []uint32, postings ...posting) []uint32 {
	if !h.channel {
		return nil
	}
	for _, p := range postings {
		if p.hash()&Listed != 0 {
			hashes = append(hashes, p.hash())
		}
	}
	return hashes
}

// storeWords lists a channel under its new words, and no longer under those that it has lost entirely.
func (u *roomUpdate) storeWords() {
	gained, lost := sorted(u.gained), sorted(u.lost)
	for _, hash := range gained {
		if _, had := slices.BinarySearch(lost, hash); !had {
			u.tx.Set(wordKey(u.id.App, hash, u.id.Room), nil)
		}
	}
	for _, hash := range lost {
		_, regained := slices.BinarySearch(gained, hash)
		if !regained && !slices.ContainsFunc(u.segments, func(s *segment) bool { return s.has(u.tx, u.id, hash) }) {
			u.tx.Delete(wordKey(u.id.App, hash, u.id.Room))
		}
	}
}

// unlistChannel removes a room from the lists of all its words.
func (s *step) unlistChannel(id room.ID, h *header) {
	if !h.channel {
		return
	}
	var hashes []uint32
	for _, segment := range h.segments {
		segment.open(s.tx, id)
		hashes = sorted(h.appendListed(hashes, segment.postings...))
		s.spent += len(segment.postings) / postingsPerEvent
		segment.postings = nil
	}
	for _, hash := range hashes {
		s.tx.Delete(wordKey(id.App, hash, id.Room))
	}
}

// appendChannels appends the next replica.ScanPage channels that may meet a selection's needs. Each
// need skips ahead to its next channel, so the rarest one decides the cost.
func (v View) appendChannels(names []string, h *hasher, s Selection) []string {
	from, met, skips := s.After+"\x00", 0, 0
	for i, limit := 0, len(names)+replica.ScanPage; len(s.needs) > 0 && len(names) < limit; i++ {
		name := v.nextChannel(h, s.App, s.needs[i%len(s.needs)], from)
		if name == "" {
			break
		}
		if name != from {
			from, met, skips = name, 0, skips+1
		}
		met++
		if met == len(s.needs) || skips > maxSkips {
			names, from, skips = append(names, name), name+"\x00", 0
		}
	}
	return names
}

// nextChannel returns the first channel, from a name on, that has any of the keys, or "".
func (v View) nextChannel(h *hasher, app string, keys []uint64, from string) (first string) {
	for _, key := range keys {
		hash := h.ofKey(key)
		end := wordKey(app, hash+1, "")
		v.derived.Scan(wordKey(app, hash, from), end, func(found, _ []byte) bool {
			if name := string(found[len(end):]); first == "" || name < first {
				first = name
			}
			return false
		})
		if first == from {
			break
		}
	}
	return first
}
