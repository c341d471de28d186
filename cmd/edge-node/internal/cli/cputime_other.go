//go:build !unix

package cli

import "time"

// ProcessorTime reports that the CPU time is unknown on this platform.
func ProcessorTime() (used time.Duration, known bool) { return 0, false }
