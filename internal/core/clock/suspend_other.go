//go:build !linux

package clock

import "time"

// suspended is unknown here, so a suspend may look like a jump.
func suspended() time.Duration { return 0 }
