//go:build !linux

package mesh

import (
	"log/slog"
	"net"
)

// hintBuffers does nothing: the advice applies only to Linux.
func hintBuffers(net.PacketConn, *slog.Logger) {}
