//go:build !linux || 386

package mesh

import (
	"net"
	"net/netip"
)

// fastPath exists only on Linux.
type fastPath struct{}

func (*fastPath) init(*net.UDPConn) {}

func (*fastPath) trySend(_, _ []byte, _ netip.AddrPort) bool { return false }

const hasFastPath = false
