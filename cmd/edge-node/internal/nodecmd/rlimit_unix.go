//go:build unix

package nodecmd

import (
	"math"
	"syscall"
)

// openFileLimit returns the process's limit of open files, or 0 if it is unknown. The Go runtime
// has already raised it to the hard limit.
func openFileLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil || uint64(l.Cur) > math.MaxInt32 {
		return 0
	}
	return int(l.Cur)
}
