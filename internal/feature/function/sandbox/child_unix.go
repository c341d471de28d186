//go:build unix

package sandbox

import (
	"io"
	"os"
	"syscall"
	"time"
)

// pollable moves standard input and output to Go's poller. The thread that reads a request can
// then run it, instead of waking another and blocking in the next read.
func pollable(in io.Reader, out io.Writer) (io.Reader, io.Writer) {
	if in == io.Reader(os.Stdin) && syscall.SetNonblock(syscall.Stdin, true) == nil {
		in = os.NewFile(uintptr(syscall.Stdin), "stdin")
	}
	if out == io.Writer(os.Stdout) && syscall.SetNonblock(syscall.Stdout, true) == nil {
		out = os.NewFile(uintptr(syscall.Stdout), "stdout")
	}
	return in, out
}

// nonblockingWriter returns a function that writes what a pipe takes at once, or nil if out could block.
func nonblockingWriter(out io.Writer) func([]byte) int {
	file, ok := out.(*os.File)
	if !ok || file.SetWriteDeadline(time.Time{}) != nil { // only files in the poller have deadlines
		return nil
	}
	raw, err := file.SyscallConn()
	if err != nil {
		return nil
	}
	return func(data []byte) (n int) {
		// After an error, the ordinary write of the rest reports it.
		_ = raw.Write(func(fd uintptr) bool {
			n, _ = syscall.Write(int(fd), data)
			return true
		})
		return max(n, 0)
	}
}
