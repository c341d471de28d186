//go:build race

package mesh_test

// underRace makes tests use fewer rounds and less load. The race detector is ten times
// slower, and finds an unordered access in any round in which it occurs.
const underRace = true
