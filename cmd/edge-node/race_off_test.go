//go:build !race

package main

const (
	// atOnce is how many tests run at one time. They wait for most of it, for what died to
	// be noticed, so more than there are processors.
	// Their nodes are never quite idle, though: 8 at one time took half as much processor time
	// again as 4, and longer.
	atOnce = "4"

	// underRace is nothing without the race detector.
	//lint:ignore U1000 only tests with the tag e2e use it
	underRace = 1
)
