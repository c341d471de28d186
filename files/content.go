package files

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// content reads a file from its parts.
type content struct {
	ctx    context.Context
	files  *Files
	source Source
	record Record
	at     int64
	part   []byte // the one with the number n - 1; 0 = none was read
	n      int
	before func() // each part
}

func (c *content) Read(b []byte) (int, error) {
	if c.at >= c.record.Size {
		return 0, io.EOF
	}
	n := int(c.at / PartBytes)
	if c.n != n+1 {
		if n >= len(c.record.Parts) {
			return 0, fmt.Errorf("file %s is missing part %d", c.record.File, n)
		}
		if c.before != nil {
			c.before()
		}
		_, data, err := c.files.open(c.ctx, c.source, c.record.App, c.files.part(c.record.Folder, c.record.Parts[n]))
		if err != nil {
			return 0, err
		}
		c.part, c.n = data, n+1
	}
	from := int(c.at % PartBytes)
	if from >= len(c.part) {
		return 0, io.ErrUnexpectedEOF
	}
	read := copy(b, c.part[from:])
	c.at += int64(read)
	return read, nil
}

// begin reads the part where a client wants to begin, so that an error can be told.
func (c *content) begin(ranges string) error {
	_, _ = fmt.Sscanf(ranges, "bytes=%d", &c.at) // else it is 0
	if c.at < 0 {                                // from the end
		c.at = max(0, c.at+c.record.Size)
	}
	_, err := c.Read(make([]byte, 1))
	if errors.Is(err, io.EOF) {
		return nil // there is nothing
	}
	return err
}

func (c *content) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += c.at
	case io.SeekEnd:
		offset += c.record.Size
	}
	if offset < 0 {
		return 0, errors.New("seek to a negative position")
	}
	c.at = offset
	return offset, nil
}
