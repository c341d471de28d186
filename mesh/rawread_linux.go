//go:build !386

package mesh

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
)

// rawBatch is the most packets of one read, as in quic-go.
const rawBatch = 8

// rawReader calls recvmmsg without notifying the scheduler. In an otherwise idle process, each
// ordinary system call wakes the runtime's monitor thread, which costs as much as relaying the packet.
type rawReader struct {
	raw syscall.RawConn
	run func(fd uintptr) bool // bound once, because a closure per call would allocate

	headers [rawBatch]struct {
		syscall.Msghdr
		length uint32
	}
	data  [rawBatch]syscall.Iovec
	names [rawBatch][syscall.SizeofSockaddrInet6]byte
	zones map[uint32]string // by interface index

	want, flags, got uintptr
	errno            syscall.Errno
}

func newRawReader(conn *net.UDPConn) batchReader {
	raw, err := conn.SyscallConn()
	if err != nil {
		return ipv4.NewPacketConn(conn)
	}
	r := &rawReader{raw: raw, zones: map[uint32]string{0: ""}}
	r.run = func(fd uintptr) bool {
		r.got, _, r.errno = syscall.RawSyscall6(syscall.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&r.headers)), r.want, r.flags, 0, 0)
		return r.errno != syscall.EAGAIN
	}
	return r
}

// ReadBatch is like that of ipv4.PacketConn, for messages with one buffer.
func (r *rawReader) ReadBatch(all []ipv4.Message, flags int) (int, error) {
	r.want, r.flags = uintptr(min(len(all), rawBatch)), uintptr(flags|syscall.MSG_DONTWAIT)
	for i := range r.want {
		m, h := &all[i], &r.headers[i]
		r.data[i].Base = unsafe.SliceData(m.Buffers[0])
		r.data[i].SetLen(len(m.Buffers[0]))
		h.Msghdr = syscall.Msghdr{Name: &r.names[i][0], Namelen: syscall.SizeofSockaddrInet6, Iov: &r.data[i], Iovlen: 1, Control: unsafe.SliceData(m.OOB)}
		h.SetControllen(len(m.OOB))
	}
	if err := r.raw.Read(r.run); err != nil {
		return 0, err
	}
	if r.errno != 0 {
		return 0, &net.OpError{Op: "read", Net: "udp", Err: os.NewSyscallError("recvmmsg", r.errno)}
	}
	for i := range r.got {
		m, h := &all[i], &r.headers[i]
		m.N, m.NN, m.Flags, m.Addr = int(h.length), int(h.Controllen), int(h.Flags), net.UDPAddrFromAddrPort(r.sender(r.names[i][:]))
	}
	return int(r.got), nil
}

// sender decodes a sockaddr_in or sockaddr_in6.
func (r *rawReader) sender(name []byte) netip.AddrPort {
	port := binary.BigEndian.Uint16(name[2:])
	if binary.NativeEndian.Uint16(name) == syscall.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(name[4:])), port)
	}
	index := binary.NativeEndian.Uint32(name[24:])
	if _, ok := r.zones[index]; !ok {
		r.zones[index] = strconv.Itoa(int(index))
		if link, err := net.InterfaceByIndex(int(index)); err == nil {
			r.zones[index] = link.Name
		}
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(name[8:])).WithZone(r.zones[index]), port)
}
