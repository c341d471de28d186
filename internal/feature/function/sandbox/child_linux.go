package sandbox

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

func isolate(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// lowerPriority makes the worker give way to the node, for the processor and for memory.
func lowerPriority(nice int) error {
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // if it fails, the kernel chooses by size
	// Each thread has its own priority, and passes it to those that it starts.
	done := map[string]bool{}
	for found := true; found; {
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		found = false
		for _, thread := range threads {
			if done[thread.Name()] {
				continue
			}
			found, done[thread.Name()] = true, true
			id, _ := strconv.Atoi(thread.Name())
			// EACCES means that the priority is lower already, and ESRCH that the thread has ended.
			if err := syscall.Setpriority(syscall.PRIO_PROCESS, id, nice); err != nil && !errors.Is(err, syscall.EACCES) && !errors.Is(err, syscall.ESRCH) {
				return os.NewSyscallError("setpriority", err)
			}
		}
	}
	return nil
}
