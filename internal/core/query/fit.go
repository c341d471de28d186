package query

import (
	"encoding/json"

	"github.com/starling-im/starling/wire"
)

// MaxListBytes limits the JSON size of the lists in one answer, so that the answer fits in a frame.
const MaxListBytes = wire.ClientFrame - 4<<10

// Fit returns the longest prefix of a list that fits in an answer.
func Fit[T any](list []T) []T {
	left := MaxListBytes
	return FitWithin(list, &left)
}

// FitWithin returns the longest prefix of a list that fits in left bytes, and subtracts its size from left.
func FitWithin[T any](list []T, left *int) []T {
	for i, row := range list {
		text, err := json.Marshal(row)
		if err != nil || len(text)+1 > *left {
			return list[:i]
		}
		*left -= len(text) + 1
	}
	return list
}
