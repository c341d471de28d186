//go:build unix

package edge

import "syscall"

// writeNow writes as much of p as the socket accepts without blocking.
func writeNow(fd uintptr, p []byte) (int, error) {
	for done := 0; ; {
		n, err := socketWrite(int(fd), p[done:])
		switch {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			return done, nil
		case err != nil:
			return done, err
		default:
			if done += n; done == len(p) {
				return done, nil
			}
		}
	}
}

// readNow reads without blocking. It returns EAGAIN if no data is available.
func readNow(fd uintptr, p []byte) (int, error) {
	for {
		if n, err := socketRead(int(fd), p); err != syscall.EINTR {
			return n, err
		}
	}
}

// peerClosed reports whether a read would find the end of the stream, or a reset.
func peerClosed(fd uintptr) bool {
	var first [1]byte
	n, _, err := syscall.Recvfrom(int(fd), first[:], syscall.MSG_PEEK)
	return n == 0 && err == nil || err == syscall.ECONNRESET
}
