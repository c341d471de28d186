//go:build unix && !linux

package sandbox

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// isolate has nothing to add: the worker ends with its standard input.
func isolate(*exec.Cmd) {}

func lowerPriority(nice int) error {
	// EACCES means that the priority is lower already.
	if err := syscall.Setpriority(syscall.PRIO_PROCESS, 0, nice); err != nil && !errors.Is(err, syscall.EACCES) {
		return os.NewSyscallError("setpriority", err)
	}
	return nil
}
