// Package procs tells how many processors this process may use, and lets a quiet one run on fewer.
//
// Size pools and rates by [Count]. GOMAXPROCS is 1 while a node is quiet.
package procs

import (
	"runtime"
	"sync"
)

var (
	mu sync.RWMutex
	// full is what GOMAXPROCS was before Reduce, or 0 unless the process is reduced.
	full int
)

// Count returns the number of processors that this process gets when it is busy.
func Count() int {
	mu.RLock()
	defer mu.RUnlock()
	if full > 0 {
		return full
	}
	return runtime.GOMAXPROCS(0)
}

// Reduced reports whether Reduce is in effect.
func Reduced() bool {
	mu.RLock()
	defer mu.RUnlock()
	return full > 0
}

// Reduce runs the process on one processor. Only the program's main package may decide that, and only
// if nobody has set GOMAXPROCS.
func Reduce() {
	set(Count())
	runtime.GOMAXPROCS(1) // without the lock, because it waits for a garbage collection to end
}

// Restore returns to the runtime's default, which follows a container's CPU limit again.
func Restore() {
	runtime.SetDefaultGOMAXPROCS()
	set(0)
}

func set(count int) {
	mu.Lock()
	defer mu.Unlock()
	full = count
}
