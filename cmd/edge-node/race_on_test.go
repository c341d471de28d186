//go:build race

package main

const (
	// atOnce is how many tests run at one time. Under the race detector they do not wait
	// for most of it any more.
	atOnce = "2"

	// underRace is how much more the race detector may take: 5 to 10 times the memory and 2 to 20 times the time, says its manual.
	//lint:ignore U1000 only tests with the tag e2e use it
	underRace = 8
)
