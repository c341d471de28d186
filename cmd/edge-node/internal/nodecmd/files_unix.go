//go:build unix

package nodecmd

import (
	"math"
	"syscall"
)

// mostFiles is how many files this process may have open, 0 if nobody says. The runtime has
// asked for as many as there may be.
func mostFiles() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil || uint64(l.Cur) > math.MaxInt32 {
		return 0
	}
	return int(l.Cur)
}
