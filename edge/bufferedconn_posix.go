//go:build unix && (!linux || race)

package edge

import "syscall"

// The race detector needs these calls to see that a write precedes the peer's read.

func socketRead(fd int, p []byte) (int, error)  { return syscall.Read(fd, p) }
func socketWrite(fd int, p []byte) (int, error) { return syscall.Write(fd, p) }
