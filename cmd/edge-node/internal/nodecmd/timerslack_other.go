//go:build !linux

package nodecmd

// relaxTimers does nothing, because only Linux has a timer slack.
func relaxTimers() {}
