//go:build !unix

package benchcmd

import "time"

// processorTime reports that the CPU time is unknown on this platform.
func processorTime() (used time.Duration, known bool) { return 0, false }
