//go:build !race

package edge

import (
	"syscall"
	"unsafe"
)

// The sockets never block, so these calls do not notify the scheduler. In an otherwise idle process,
// that would wake the runtime's monitor thread for each client's ping.

func socketRead(fd int, p []byte) (int, error)  { return rawCall(syscall.SYS_READ, fd, p) }
func socketWrite(fd int, p []byte) (int, error) { return rawCall(syscall.SYS_WRITE, fd, p) }

func rawCall(trap uintptr, fd int, p []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(trap, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
