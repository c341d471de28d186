package files

import (
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// readTimeout limits a client's idle time, and partTimeout the time to upload one part.
	readTimeout = 30 * time.Second
	partTimeout = 10 * time.Minute
	// writeTimeout limits the time that a client takes to read writeStep bytes or a response.
	writeTimeout = 2 * time.Minute
	writeStep    = 32 << 10
	// replicateTimeout limits how long a request waits for the copies of a complete upload.
	replicateTimeout = 100 * time.Second
)

// deadlineReader reads an upload's body until the client is too slow or a newer request takes the
// lease.
type deadlineReader struct {
	io.ReadCloser
	lease    *uploadLease
	received int64     // bytes
	until    time.Time // deadline of the current part
}

func (p *deadlineReader) Read(b []byte) (int, error) {
	now := time.Now()
	left := PartBytes - p.received%PartBytes
	if left == PartBytes {
		p.until = now.Add(partTimeout)
	}
	until := now.Add(readTimeout)
	if p.until.Before(until) {
		until = p.until
	}
	if !p.lease.extend(until) {
		return 0, wire.Errorf(wire.CodeConflict, "the upload was continued on another connection")
	}
	n, err := p.ReadCloser.Read(b[:min(int64(len(b)), left)])
	p.received += int64(n)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = wire.Errorf(wire.CodeUnavailable, "the upload is too slow: get the offset with HEAD and resume from there").After(busyRetryDelay)
	}
	return n, err
}

// deadlineWriter writes a download for as long as the client makes progress.
type deadlineWriter struct{ http.ResponseWriter }

func (w deadlineWriter) Write(b []byte) (written int, _ error) {
	conn := http.NewResponseController(w.ResponseWriter)
	for step := range slices.Chunk(b, writeStep) {
		_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		n, err := w.ResponseWriter.Write(step)
		if written += n; err != nil {
			return written, err
		}
	}
	_ = conn.SetWriteDeadline(time.Time{})
	return written, nil
}
