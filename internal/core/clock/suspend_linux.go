package clock

import (
	"syscall"
	"time"
	"unsafe"
)

// The IDs of CLOCK_MONOTONIC and CLOCK_BOOTTIME.
const clockMonotonic, clockBoottime = 1, 7

// suspended returns how long the machine has slept since it booted.
func suspended() time.Duration {
	awake, total := readClock(clockMonotonic), readClock(clockBoottime)
	if awake == 0 || total == 0 {
		return 0
	}
	return total - awake
}

// readClock returns 0 if it fails.
func readClock(id uintptr) time.Duration {
	var t syscall.Timespec
	_, _, _ = syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, id, uintptr(unsafe.Pointer(&t)), 0)
	return time.Duration(t.Nano())
}
