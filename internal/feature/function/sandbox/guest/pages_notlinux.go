//go:build unix && !linux

package guest

func avoidHugePages([]byte) {}

// makeExecutable assumes success: package syscall lacks Mprotect on most of these systems.
func makeExecutable([]byte) error { return nil }
