//go:build !unix

package benchcmd

import "time"

// processorTime is not known here.
func processorTime() (used time.Duration, known bool) { return 0, false }
