package sandbox

import (
	"bytes"
	"testing"
)

// FuzzFrames checks that whatever a worker sends is an error, or a frame that encodes to the same bytes.
func FuzzFrames(f *testing.F) {
	c := newConn(nil, nil)
	c.send(frameHost, 7, []byte("log"), nil, []byte("{}"))
	f.Add(c.queued)
	f.Add(c.queued[:len(c.queued)-1])
	f.Add([]byte("panic: this is not a frame"))
	f.Add([]byte("\x0d\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := newConn(bytes.NewReader(data), nil)
		got, err := c.receive()
		if err != nil {
			return
		}
		for n := range maxFields + 1 {
			c.queued = nil
			if c.send(got.kind, got.id, got.fields[:n]...); bytes.HasPrefix(data, c.queued) {
				return
			}
		}
		t.Errorf("%q was read as %+v", data, got)
	})
}
