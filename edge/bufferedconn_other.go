//go:build !unix

package edge

// writeNow writes nothing on this platform, which leaves all data to drain.
func writeNow(uintptr, []byte) (int, error) { return 0, nil }

// readNow reads nothing on this platform, so the next Read blocks.
func readNow(uintptr, []byte) (int, error) { return 0, nil }

// peerClosed cannot tell on this platform.
func peerClosed(uintptr) bool { return false }
