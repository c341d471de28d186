package space

import (
	"os"
	"syscall"
)

// allocate extends a file to size bytes of reserved blocks, without writing them.
func allocate(f *os.File, size int64) error {
	for {
		if err := syscall.Fallocate(int(f.Fd()), 0, 0, size); err != syscall.EINTR {
			return err
		}
	}
}
