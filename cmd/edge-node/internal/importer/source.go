package importer

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/starling-im/starling/internal/textfile"
)

// Source is an input that can be read more than once.
type Source struct {
	name   string
	file   *os.File
	size   int64 // when the file was opened; lines appended later are not imported
	remove bool  // Close removes the file
	read   atomic.Int64
}

// Open opens a file, or stdin if path is "-". It copies a pipe to a temporary file.
func Open(ctx context.Context, path string, stdin io.Reader) (*Source, error) {
	if path == "-" {
		return spool(ctx, "standard input", stdin)
	}
	f, err := textfile.Open(path)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return &Source{name: path, file: f, size: info.Size()}, nil
	}
	defer f.Close()
	return spool(ctx, path, f)
}

// temporary returns an empty temporary file.
func temporary(name string) (*Source, error) {
	f, err := os.CreateTemp("", "starling-import-")
	if err != nil {
		return nil, fmt.Errorf("cannot buffer %s: %w", name, err)
	}
	// Where the system can remove an open file, no messages stay on disk after a crash.
	return &Source{name: name, file: f, remove: os.Remove(f.Name()) != nil}, nil
}

func spool(ctx context.Context, name string, r io.Reader) (*Source, error) {
	s, err := temporary(name)
	if err != nil {
		return nil, err
	}
	copied := make(chan error, 1)
	go func() { // a read from a terminal cannot be canceled
		var err error
		s.size, err = io.Copy(s.file, io.LimitReader(r, maxSpoolBytes+1))
		copied <- err
	}()
	select {
	case err = <-copied:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err == nil && s.size > maxSpoolBytes {
		err = fmt.Errorf("the limit is %d GiB; save the input to a file", maxSpoolBytes>>30)
	}
	if err != nil {
		_ = s.Close()
		return nil, fmt.Errorf("cannot buffer %s: %w", name, err)
	}
	return s, nil
}

// rewind starts a pass over the input.
func (s *Source) rewind() io.Reader {
	s.read.Store(0)
	return io.TeeReader(io.NewSectionReader(s.file, 0, s.size), byteCounter{&s.read})
}

// Progress returns the fraction that the current pass has read. It is safe for concurrent use.
func (s *Source) Progress() float64 { return float64(s.read.Load()) / float64(max(s.size, 1)) }

// Close closes the input and removes its temporary copy.
func (s *Source) Close() error {
	err := s.file.Close()
	if s.remove {
		return os.Remove(s.file.Name())
	}
	return err
}

type byteCounter struct{ n *atomic.Int64 }

func (c byteCounter) Write(p []byte) (int, error) {
	c.n.Add(int64(len(p)))
	return len(p), nil
}
