package sandbox

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
)

// protocolVersion guards against a worker of another release, after the binary was replaced.
const protocolVersion = 1

// frameType is the first byte of a frame. The comments list its fields.
type frameType byte

const (
	// From the pool. The first three are requests, which end with frameDone.
	frameCall   frameType = iota + 1 // app, function, kind, hash, export, input, context, steps
	frameWarm                        // app, function, kind, hash
	frameBuild                       // app, file name, source
	frameCancel                      //
	frameAnswer                      // data: answers frameHost or frameLoad
	frameRefuse                      // text: the same, with an error
	frameSetup                       // version, cache folder, heap limit
	framePing                        //

	// From the worker.
	frameHost  // op, arguments
	frameLoad  //
	frameDone  // error kind, message, output, ran, started, steps, memory, nanoseconds queued; for a build: error kind, message, code, kind, info
	frameReady // warnings: answers frameSetup
	framePong  // instances, programs, bytes
)

const (
	maxFrameBytes = MaxModuleBytes + 2*MaxOutputBytes
	maxFields     = 8
	// frameHeaderBytes covers the size of the rest, the type and the request's id.
	frameHeaderBytes = 4 + 1 + 8
	// bufferBytes is the size of the buffers that a connection keeps.
	bufferBytes = 64 << 10
)

var errBadFrame = errors.New("malformed frame")

// frame is a received message. Each field has its size in front of it.
type frame struct {
	kind   frameType
	id     uint64
	fields [maxFields][]byte
}

func (f *frame) text(i int) string { return string(f.fields[i]) }

func (f *frame) number(i int) uint64 {
	n, _ := binary.Uvarint(f.fields[i])
	return n
}

func number(n uint64) []byte { return binary.AppendUvarint(nil, n) }

func flag(set bool) []byte {
	if set {
		return number(1)
	}
	return nil
}

// conn carries the frames of concurrent requests. Sending never blocks, so a frozen peer cannot
// hold a caller beyond its deadline. What the pipe does not take at once is queued for writeLoop.
type conn struct {
	in  *bufio.Reader
	out io.Writer
	// tryWrite, if set, writes what it can without blocking. That saves waking another thread.
	tryWrite func([]byte) int
	wake     chan struct{}

	mu      sync.Mutex
	queued  []byte
	writing bool // writeLoop has work, which later frames must not overtake
}

func newConn(in io.Reader, out io.Writer) *conn {
	return &conn{in: bufio.NewReaderSize(in, bufferBytes), out: out, tryWrite: nonblockingWriter(out), wake: make(chan struct{}, 1)}
}

func (c *conn) send(kind frameType, id uint64, fields ...[]byte) {
	size := frameHeaderBytes - 4
	for _, field := range fields {
		size += 4 + len(field)
	}
	le := binary.LittleEndian
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queued = le.AppendUint64(append(le.AppendUint32(c.queued, uint32(size)), byte(kind)), id)
	for _, field := range fields {
		c.queued = append(le.AppendUint32(c.queued, uint32(len(field))), field...)
	}
	if c.writing {
		return
	}
	if c.tryWrite != nil && len(c.queued) <= bufferBytes {
		if c.queued = slices.Delete(c.queued, 0, c.tryWrite(c.queued)); len(c.queued) == 0 {
			return
		}
	}
	c.writing = true
	c.wake <- struct{}{} // it is empty while writing is false
}

// backlog returns the bytes that wait to be written.
func (c *conn) backlog() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.queued)
}

// writeLoop writes queued frames until done is closed or a write fails.
func (c *conn) writeLoop(done <-chan struct{}) error {
	var batch []byte
	for {
		select {
		case <-c.wake:
		case <-done:
			return nil
		}
		for c.nextBatch(&batch) {
			if _, err := c.out.Write(batch); err != nil {
				return err
			}
		}
	}
}

// nextBatch exchanges a written buffer for the queued frames, and reports whether there are any.
func (c *conn) nextBatch(batch *[]byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if cap(*batch) > bufferBytes {
		*batch = nil
	}
	*batch, c.queued = c.queued, (*batch)[:0]
	c.writing = len(*batch) > 0
	return c.writing
}

// receive reads a frame. The pool does not trust its worker, so all sizes are checked.
func (c *conn) receive() (*frame, error) {
	le := binary.LittleEndian
	header, err := c.in.Peek(frameHeaderBytes)
	if err != nil {
		return nil, err
	}
	f := &frame{kind: frameType(header[4]), id: le.Uint64(header[5:])}
	size := int64(le.Uint32(header)) - (frameHeaderBytes - 4)
	if size < 0 || size > maxFrameBytes {
		return nil, fmt.Errorf("%w of %d bytes", errBadFrame, size)
	}
	_, _ = c.in.Discard(frameHeaderBytes) // it is buffered
	body := make([]byte, size)
	if _, err := io.ReadFull(c.in, body); err != nil {
		return nil, err
	}
	for i := 0; len(body) > 0; i++ {
		if i == maxFields || len(body) < 4 || int64(le.Uint32(body)) > int64(len(body)-4) {
			return nil, errBadFrame
		}
		end := 4 + le.Uint32(body)
		if end > 4 {
			f.fields[i] = body[4:end:end]
		}
		body = body[end:]
	}
	return f, nil
}
