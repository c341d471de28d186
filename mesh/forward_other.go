//go:build !linux

package mesh

// segment returns 0: only on Linux does QUIC send several packets in one write.
func segment([]byte) int { return 0 }
