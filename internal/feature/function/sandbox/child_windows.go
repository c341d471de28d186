package sandbox

import (
	"io"
	"os/exec"
	"syscall"
)

// isolate sets the priority. The worker ends with its standard input.
func isolate(cmd *exec.Cmd) {
	const belowNormalPriorityClass = 0x4000
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: belowNormalPriorityClass}
}

func lowerPriority(int) error { return nil }

func pollable(in io.Reader, out io.Writer) (io.Reader, io.Writer) { return in, out }

func nonblockingWriter(io.Writer) func([]byte) int { return nil }
