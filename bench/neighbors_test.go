package main

import (
	"io"
	"testing"
)

// TestNeighbors checks only lower bounds, which a slow machine cannot break.
func TestNeighbors(t *testing.T) {
	rows, err := neighbors(t.Context(), neighborOptions{rounds: 1, messages: 2}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	waits := map[string]float64{}
	for _, r := range rows {
		waits[r.Workload] = r.P50
	}
	if len(waits) != 12 || waits["fra: ack"] < 80 || waits["fra: reader in iad"] < 40 || waits["fra: reader in fra"] <= 0 {
		t.Errorf("the waits are %v", waits)
	}
}
