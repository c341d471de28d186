package simcluster

import (
	"maps"
	"regexp"
	"strconv"
)

var peerCallsRow = regexp.MustCompile(`(?m)^starling_peer_calls_total\{operation="(.*)"\} (.*)$`)

// PeerCalls returns how often the running nodes call each operation on each other during an action.
func (w *World) PeerCalls(action func()) map[string]int {
	calls := map[string]int{}
	add := func(sign int) {
		for _, r := range w.Nodes {
			for _, row := range peerCallsRow.FindAllStringSubmatch(Scrape(r.Node), -1) {
				count, err := strconv.ParseFloat(row[2], 64)
				OK(w.T, err)
				calls[row[1]] += sign * int(count)
			}
		}
	}
	add(-1)
	action()
	add(1)
	maps.DeleteFunc(calls, func(_ string, count int) bool { return count == 0 })
	return calls
}
