package nodecmd

import (
	"bytes"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// A thread's timers may fire this much late, by default and in a quiet node.
const kernelTimerSlack, quietTimerSlack = 50 * time.Microsecond, time.Millisecond

// timerRelaxer returns a governor's relaxTimers. After each system call, the runtime's monitor thread polls
// every 20 µs, unless the slack delays it. Go's own timers have a resolution of 1 ms anyway, so the slack does
// no harm in a child process that inherits it. An operator's own slack is left alone.
func timerRelaxer() func(relax bool) bool {
	threads := os.DirFS("/proc/self/task")
	if _, err := fs.Stat(threads, "."); err != nil || timerSlack() != kernelTimerSlack {
		return func(bool) bool { return true }
	}
	return func(relax bool) bool {
		if waitsForDisk(threads) { // the call below stops all goroutines until every thread has run it
			return false
		}
		slack := kernelTimerSlack
		if relax {
			slack = quietTimerSlack
		}
		// With cgo, or where the call is forbidden, the node only uses more CPU.
		_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(slack), 0)
		return true
	}
}

// timerSlack returns the slack of the current thread. It is negative if it is unknown.
func timerSlack() time.Duration {
	slack, _, _ := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_TIMERSLACK, 0, 0)
	return time.Duration(int(slack))
}

// waitsForDisk reports whether a thread is in an uninterruptible sleep.
func waitsForDisk(threads fs.FS) bool {
	names, _ := fs.Glob(threads, "*/stat") // the pattern is valid
	for _, name := range names {
		stat, _ := fs.ReadFile(threads, name) // the thread may have ended
		if _, state, _ := bytes.CutLast(stat, []byte(") ")); bytes.HasPrefix(state, []byte("D")) {
			return true
		}
	}
	return false
}
