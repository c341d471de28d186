//go:build race

package simcluster

// UnderRace makes tests use fewer rounds and less load. The race detector is ten times
// slower, and finds an unordered access in any round in which it occurs.
const UnderRace = true
