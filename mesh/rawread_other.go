//go:build !linux || 386

package mesh

import (
	"net"

	"golang.org/x/net/ipv4"
)

func newRawReader(conn *net.UDPConn) batchReader { return ipv4.NewPacketConn(conn) }
