package geo

import (
	"strings"
	"testing"
	"time"
)

func TestQuorumRTT(t *testing.T) {
	rtts := map[string]time.Duration{"near": 1, "iad": 92, "sin": 165, "syd": 250}
	for _, c := range []struct {
		voters string
		want   time.Duration
		known  bool
	}{
		{"leader", 0, true},
		{"leader sin", 165, true},
		{"sin leader iad", 92, true},
		{"leader near sin", 1, true},
		{"leader down sin", 165, true},
		{"leader near iad sin syd", 92, true},
		{"leader down gone", 0, false},
		{"", 0, false},
	} {
		got, known := QuorumRTT("leader", strings.Fields(c.voters), func(v string) time.Duration { return rtts[v] })
		if got != c.want || known != c.known {
			t.Errorf("%q: got %d, %v; want %d, %v", c.voters, got, known, c.want, c.known)
		}
	}
}
