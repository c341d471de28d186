package nodecmd

import (
	"os"
	"runtime"
)

// workerArgument makes the program a node's function worker. It is no command: nobody types it.
const workerArgument = "function-worker"

// functionWorker is the command line of the worker, or nil if this program cannot act as one.
var functionWorker []string

// IsFunctionWorker reports whether a command line is that of a function worker.
func IsFunctionWorker(args []string) bool { return len(args) == 2 && args[1] == workerArgument }

// EnableFunctionWorker makes nodes run functions in a second process of this program, whose
// main function must check IsFunctionWorker first.
func EnableFunctionWorker() {
	// Unlike the program's path, this is still the running release after a package upgrade.
	program := "/proc/self/exe"
	if _, err := os.Stat(program); err != nil || runtime.GOOS != "linux" {
		if program, err = os.Executable(); err != nil {
			program = os.Args[0]
		}
	}
	functionWorker = []string{program, workerArgument}
}
