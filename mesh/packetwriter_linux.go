//go:build !386

package mesh

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"unsafe"
)

const hasFastPath = true

// fastPath calls sendmsg directly. Package net lets one goroutine at a time write to a socket, so
// every connection, and every link to another node, would queue behind the others.
type fastPath struct {
	raw    syscall.RawConn
	family int // of the socket; 0 = unknown, and nothing is sent
}

func (f *fastPath) init(conn *net.UDPConn) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return
	}
	f.raw = raw
	_ = raw.Control(func(fd uintptr) {
		if family, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_DOMAIN); err == nil {
			f.family = family
		}
	})
}

// trySend reports whether the kernel took p. It never waits. If it returns false, nothing was sent.
func (f *fastPath) trySend(p, oob []byte, to netip.AddrPort) bool {
	c := sendCalls.Get().(*sendCall)
	defer c.release()
	if !c.setAddress(f.family, to) {
		return false
	}
	c.data.Base, c.header.Control = unsafe.SliceData(p), unsafe.SliceData(oob)
	c.data.SetLen(len(p))
	c.header.SetControllen(len(oob))
	return f.raw.Control(c.run) == nil && c.errno == 0 // Control keeps the descriptor open
}

// sendCall holds the arguments and the result of one sendmsg.
type sendCall struct {
	header syscall.Msghdr
	data   syscall.Iovec
	v4     syscall.RawSockaddrInet4
	v6     syscall.RawSockaddrInet6
	errno  syscall.Errno
	run    func(fd uintptr) // bound once, because a closure per call would allocate
}

var sendCalls = sync.Pool{New: func() any {
	c := new(sendCall)
	c.header.Iov, c.header.Iovlen = &c.data, 1
	c.run = func(fd uintptr) {
		// The call cannot block, so the scheduler need not hand the processor to another thread.
		_, _, c.errno = syscall.RawSyscall(syscall.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&c.header)), syscall.MSG_DONTWAIT)
	}
	return c
}}

func (c *sendCall) release() {
	c.data.Base, c.header.Control = nil, nil
	sendCalls.Put(c)
}

// setAddress reports false for an address that is left to package net, such as one with a zone.
func (c *sendCall) setAddress(family int, to netip.AddrPort) bool {
	var port [2]byte
	binary.BigEndian.PutUint16(port[:], to.Port())
	networkPort := binary.NativeEndian.Uint16(port[:])
	switch addr := to.Addr(); {
	case family == syscall.AF_INET && addr.Is4():
		c.v4 = syscall.RawSockaddrInet4{Family: syscall.AF_INET, Port: networkPort, Addr: addr.As4()}
		c.header.Name, c.header.Namelen = (*byte)(unsafe.Pointer(&c.v4)), syscall.SizeofSockaddrInet4
	case family == syscall.AF_INET6 && addr.IsValid() && addr.Zone() == "":
		c.v6 = syscall.RawSockaddrInet6{Family: syscall.AF_INET6, Port: networkPort, Addr: addr.As16()}
		c.header.Name, c.header.Namelen = (*byte)(unsafe.Pointer(&c.v6)), syscall.SizeofSockaddrInet6
	default:
		return false
	}
	return true
}
