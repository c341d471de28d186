//go:build !linux

package nodecmd

// timerRelaxer returns a governor's relaxTimers, which does nothing: only Linux has a timer slack.
func timerRelaxer() func(relax bool) bool { return func(bool) bool { return true } }
