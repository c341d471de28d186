package nodecmd

import (
	"syscall"
	"time"
)

// A thread's timers may fire this much late, by default and in a node.
const kernelTimerSlack, timerSlack = 50 * time.Microsecond, time.Millisecond

// relaxTimers raises the timer slack, unless the operator has changed it. After each system call, the runtime's
// monitor thread otherwise polls every 20 µs. Go's own timers have a resolution of 1 ms anyway, so the slack does
// no harm in the node's child processes either, which inherit it.
//
// It must precede the first use of the store: all goroutines wait while any thread is blocked on a disk.
func relaxTimers() {
	slack, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_GET_TIMERSLACK, 0, 0)
	if errno == 0 && time.Duration(slack) == kernelTimerSlack {
		// With cgo, or where the call is forbidden, the node only uses more CPU.
		_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
	}
}
