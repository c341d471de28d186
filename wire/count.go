package wire

import "encoding/binary"

// Counter counts the frames in one direction of a byte stream without buffering their payloads. The
// zero value is ready to use at the start of a stream.
type Counter struct {
	header [headerLen]byte
	have   int    // header bytes received
	rest   uint32 // payload bytes still to skip
}

// Count consumes the next bytes of the stream and returns the number of frame headers that they
// complete.
func (c *Counter) Count(b []byte) (frames int) {
	for len(b) > 0 {
		if c.rest > 0 {
			n := min(uint32(len(b)), c.rest)
			c.rest -= n
			b = b[n:]
			continue
		}
		n := copy(c.header[c.have:], b)
		c.have += n
		b = b[n:]
		if c.have == headerLen {
			frames++
			c.have, c.rest = 0, binary.BigEndian.Uint32(c.header[2:])
		}
	}
	return frames
}
