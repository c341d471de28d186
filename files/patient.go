package files

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// readWithin is how long a client may say nothing, and partWithin how long it may take to send a part.
	readWithin = 30 * time.Second
	partWithin = 10 * time.Minute
	// writeWithin is how long a client may take to read a part, or an answer.
	writeWithin = 2 * time.Minute
)

// patient reads what a client sends as long as it has its turn, and is not too slow.
type patient struct {
	io.ReadCloser
	turn  *turn
	came  int64     // bytes
	until time.Time // when the part that comes now is to be there
}

func (p *patient) Read(b []byte) (int, error) {
	now := time.Now()
	left := PartBytes - p.came%PartBytes
	if left == PartBytes {
		p.until = now.Add(partWithin)
	}
	until := now.Add(readWithin)
	if p.until.Before(until) {
		until = p.until
	}
	if !p.turn.goOn(until) {
		return 0, wire.Errorf(wire.CodeConflict, "the upload was continued on another connection")
	}
	n, err := p.ReadCloser.Read(b[:min(int64(len(b)), left)])
	p.came += int64(n)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = wire.Errorf(wire.CodeUnavailable, "the upload is too slow: get the offset with HEAD and resume from there").After(busyAgain)
	}
	return n, err
}
