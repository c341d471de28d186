package attachment

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"sync"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
)

// A digest summarizes a node's files of one group, in ranges by the first byte of their IDs. It has
// no empty ranges.
type digest map[uint8]rangeSums

// rangeSums are the sums of heldFile.hash over the intact files of a range, and over those of them
// that the node counts against the quota.
type rangeSums struct {
	Held    uint64 `json:"h"`
	Counted uint64 `json:"c,omitzero"`
}

type heldFile struct {
	hash    uint64 // of its room, ID and latest upload; 0 if the copy is damaged
	sweep   uint32 // during which it was last seen
	counted bool
}

type heldRoom struct {
	group uint32
	files map[contentID]heldFile
}

// An inventory lists the files in this node's folder, in memory. It decides only where to look: no
// file is deleted on its word. The zero value is empty.
type inventory struct {
	mu      sync.Mutex
	rooms   map[room.ID]*heldRoom
	digests map[uint32]digest
	sweep   uint32
	// generation is 0 until the first sweep has ended, and changes when files have vanished.
	generation uint64
}

// Adding a multiple of these enters a file into a digest, or takes it out.
const enter, takeOut uint64 = 1, math.MaxUint64

func (v *inventory) sum(group uint32, file contentID, h heldFile, sign uint64) {
	if v.digests[group] == nil {
		v.digests[group] = digest{}
	}
	d := v.digests[group]
	sums := d[file[0]]
	if sums.Held += sign * h.hash; h.counted {
		sums.Counted += sign * h.hash
	}
	if d[file[0]] = sums; sums == (rangeSums{}) {
		delete(d, file[0])
	}
}

// put records a copy. group is used if it is the first file of its room.
func (v *inventory) put(r files.Record, group uint32, intact bool) {
	id, file := refOf(r).id(), parseContentID(r.File)
	hash := sha256.Sum256(fmt.Appendf(nil, "%q %q %s %d", r.App, r.Room, r.File, r.Since))
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.rooms == nil {
		v.rooms, v.digests = map[room.ID]*heldRoom{}, map[uint32]digest{}
	}
	if v.rooms[id] == nil {
		v.rooms[id] = &heldRoom{group, map[contentID]heldFile{}}
	}
	in := v.rooms[id]
	old, known := in.files[file]
	h := heldFile{sweep: v.sweep, counted: old.counted || !known && r.Original()}
	if intact {
		h.hash = binary.BigEndian.Uint64(hash[:])
	}
	v.replace(in, file, h)
}

func (v *inventory) replace(in *heldRoom, file contentID, h heldFile) {
	v.sum(in.group, file, in.files[file], takeOut)
	v.sum(in.group, file, h, enter)
	in.files[file] = h
}

// get returns the entry of a file, and the group under which it is listed.
func (v *inventory) get(ref fileRef) (h heldFile, group uint32, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if in := v.rooms[ref.id()]; in != nil {
		h, ok = in.files[parseContentID(ref.File)]
		group = in.group
	}
	return h, group, ok
}

func (v *inventory) has(ref fileRef) bool {
	_, _, ok := v.get(ref)
	return ok
}

// edit changes the entry of a file, if there is one.
func (v *inventory) edit(ref fileRef, change func(*heldFile)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if in, file := v.rooms[ref.id()], parseContentID(ref.File); in != nil {
		if h, ok := in.files[file]; ok {
			change(&h)
			v.replace(in, file, h)
		}
	}
}

func (v *inventory) remove(ref fileRef) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.removeLocked(ref.id(), parseContentID(ref.File))
}

func (v *inventory) removeLocked(id room.ID, file contentID) {
	if in := v.rooms[id]; in != nil {
		v.sum(in.group, file, in.files[file], takeOut)
		if delete(in.files, file); len(in.files) == 0 {
			delete(v.rooms, id)
		}
	}
}

// setGroup lists the files of a room under a group.
func (v *inventory) setGroup(id room.ID, group uint32) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if in := v.rooms[id]; in != nil && in.group != group {
		for file, h := range in.files {
			v.sum(in.group, file, h, takeOut)
			v.sum(group, file, h, enter)
		}
		in.group = group
	}
}

// rebuild removes the entries that are not put again while list runs.
func (v *inventory) rebuild(list func()) {
	v.mu.Lock()
	v.sweep++
	v.mu.Unlock()
	list()
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, in := range v.rooms {
		for file, h := range in.files {
			if h.sweep != v.sweep {
				v.removeLocked(id, file)
				v.generation = 0
			}
		}
	}
	v.generation = cmp.Or(v.generation, rand.Uint64()|1)
}

func (v *inventory) digest(group uint32) (_ digest, generation uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.digests[group]), v.generation
}

// list returns the files for which match returns true.
func (v *inventory) list(match func(group uint32, file contentID) bool) (refs []fileRef) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, in := range v.rooms {
		for file := range in.files {
			if match(in.group, file) {
				refs = append(refs, file.in(id))
			}
		}
	}
	return refs
}

func (v *inventory) listRoom(id room.ID) (refs []fileRef) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if in := v.rooms[id]; in != nil {
		for file := range in.files {
			refs = append(refs, file.in(id))
		}
	}
	return refs
}

// sample returns an arbitrary file.
func (v *inventory) sample() (_ fileRef, ok bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for id, in := range v.rooms {
		for file := range in.files {
			return file.in(id), true
		}
	}
	return fileRef{}, false
}
