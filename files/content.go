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
	copies *failover // if set, it is read instead of source
	record Record
	offset int64
	part   []byte // what has arrived of the part with index n-1; none if n is 0
	n      int
}

func (c *content) Read(b []byte) (int, error) {
	if c.offset >= c.record.Size {
		return 0, io.EOF
	}
	n, from := int(c.offset/PartBytes), int(c.offset%PartBytes)
	if c.n != n+1 || from >= len(c.part) {
		data, err := c.fetch(n, from+1)
		if err != nil {
			return 0, err
		}
		c.part, c.n = data, n+1
	}
	if from >= len(c.part) {
		return 0, io.ErrUnexpectedEOF
	}
	read := copy(b, c.part[from:])
	c.offset += int64(read)
	return read, nil
}

func (c *content) fetch(n, need int) ([]byte, error) {
	if c.copies != nil {
		return c.copies.part(c.ctx, n, need)
	}
	if n >= len(c.record.Parts) {
		return nil, fmt.Errorf("file %s is missing part %d", c.record.File, n)
	}
	_, data, err := c.files.readPart(c.ctx, c.source, c.record.App, c.files.part(c.record.Folder, c.record.Parts[n]))
	return data, err
}

// prefetch reads the first part that a Range header requests, so that a failure can be reported
// before the response starts.
func (c *content) prefetch(ranges string) error {
	_, _ = fmt.Sscanf(ranges, "bytes=%d", &c.offset) // without a range, the offset stays 0
	if c.offset < 0 {                                // suffix range
		c.offset = max(0, c.offset+c.record.Size)
	}
	_, err := c.Read(make([]byte, 1))
	if errors.Is(err, io.EOF) {
		return nil // the offset is at or past the end
	}
	return err
}

func (c *content) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += c.offset
	case io.SeekEnd:
		offset += c.record.Size
	}
	if offset < 0 {
		return 0, errors.New("seek to a negative position")
	}
	c.offset = offset
	return offset, nil
}
