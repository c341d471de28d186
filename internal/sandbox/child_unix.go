//go:build unix

package sandbox

import (
	"io"
	"os"
	"syscall"
)

// pollable moves standard input to Go's poller. The thread that reads a request can then run it,
// instead of waking another and blocking in the next read.
func pollable(in io.Reader) io.Reader {
	if in != io.Reader(os.Stdin) || syscall.SetNonblock(syscall.Stdin, true) != nil {
		return in
	}
	return os.NewFile(uintptr(syscall.Stdin), "stdin")
}
