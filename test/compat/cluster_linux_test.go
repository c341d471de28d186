//go:build compat

package compat

import "syscall"

// A panic or timeout of the tests skips their cleanup, so the kernel ends the nodes.
func init() { nodeAttributes = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
