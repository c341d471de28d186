package wire

import (
	_ "embed"
	"encoding/binary"
	"slices"
)

// A Dictionary is the ID of a zstd compression dictionary. Zero means no dictionary.
type Dictionary uint32

// dictionaries lists the dictionaries of this release, the preferred one last. Keep each for as
// long as a peer may run a release that uses it, and never change one: frames refer to it by ID
// alone. dictionaries/README.md lists the training data.
var dictionaries = [][]byte{chat32769}

//go:embed dictionaries/32769
var chat32769 []byte

// idOf returns the id in a dictionary's header (RFC 8878, section 5).
func idOf(dictionary []byte) Dictionary {
	return Dictionary(binary.LittleEndian.Uint32(dictionary[4:]))
}

// Dictionaries returns the IDs of the compression dictionaries that this release supports, the
// preferred one last. Nodes advertise this list to their peers.
func Dictionaries() []uint32 {
	ids := make([]uint32, len(dictionaries))
	for i, d := range dictionaries {
		ids[i] = uint32(idOf(d))
	}
	return ids
}

// sharedDictionary returns the preferred dictionary that the peer also supports, or 0.
func sharedDictionary(peerIDs []uint32) Dictionary {
	for _, id := range slices.Backward(Dictionaries()) {
		if slices.Contains(peerIDs, id) {
			return Dictionary(id)
		}
	}
	return 0
}
