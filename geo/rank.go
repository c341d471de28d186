package geo

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
)

// Rank orders choices by rendezvous hashing with key. Each choice is first for an equal share of
// keys, and adding or removing a choice does not reorder the others. Stored data depends on this
// order, so it must never change between releases.
func Rank(key string, choices []string) []string {
	type scored struct {
		score  uint64
		choice string
	}
	var stack [256]byte
	prefix := binary.AppendUvarint(stack[:0], uint64(len(key)))
	prefix = append(prefix, key...)
	ranked := make([]scored, len(choices))
	for i, c := range choices {
		sum := sha256.Sum256(append(prefix, c...))
		ranked[i] = scored{binary.BigEndian.Uint64(sum[:]), c}
	}
	slices.SortFunc(ranked, func(a, b scored) int {
		switch {
		case a.score > b.score:
			return -1
		case a.score < b.score:
			return 1
		}
		return strings.Compare(a.choice, b.choice)
	})
	order := make([]string, len(ranked))
	for i, r := range ranked {
		order[i] = r.choice
	}
	return order
}
