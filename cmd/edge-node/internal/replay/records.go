package replay

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/internal/textfile"
)

// A Record is one line of a recorded chat.
type Record struct {
	Line   int   // counted from 1; unique, even if several records share a line
	Millis int64 // when it was sent, in Unix milliseconds; 0 = unknown
	Room   string
	User   string
	Kind   string // message, action, join or leave
	Text   string
}

// Records reads a file of records in any form that package jsonl accepts.
type Records struct {
	file  *os.File
	size  int64
	read  atomic.Int64 // bytes of the file
	lines *jsonl.Reader
	line  int // of the last record
	times jsonl.TimeFormat
	timed bool // a record had a time
}

// speakers is how many users share the turns of a dialogue.
const speakers = 7

// Open opens a file of records.
func Open(path string) (*Records, error) {
	file, err := textfile.Open(path)
	if err != nil {
		return nil, err
	}
	r := &Records{file: file, times: jsonl.TimeFormat{Zone: time.UTC}} // only the intervals matter
	if info, err := file.Stat(); err == nil {
		r.size = info.Size()
	}
	if r.lines, err = jsonl.NewReader(path, &counted{file, &r.read}); err != nil {
		_ = file.Close()
		return nil, err
	}
	return r, nil
}

// Next returns the next record, io.EOF after the last, and a *jsonl.Error for an invalid line.
func (r *Records) Next() (Record, error) {
	object, err := r.lines.Next()
	if err != nil {
		return Record{}, err
	}
	r.line = max(r.line+1, r.lines.Position().Line)
	rec, err := r.parse(jsonl.NewFields(object))
	if err != nil {
		return Record{}, r.lines.Wrap(err)
	}
	return rec, nil
}

// parse reads both formats: chats with a time, room and sender, and dialogues with a language,
// source and turn. It also takes "user" and "ts", the names that import uses.
func (r *Records) parse(f jsonl.Fields) (Record, error) {
	hasText := f.Has("text")
	rec := Record{Line: r.line, Room: f.ID("room"), User: f.ID("from"), Kind: strings.ToLower(strings.TrimSpace(f.Text("kind"))), Text: f.Text("text")}
	if rec.User == "" {
		rec.User = f.ID("user")
	}
	if rec.Millis = f.Time("t", r.times); rec.Millis == 0 {
		rec.Millis = f.Time("ts", r.times)
	}
	if rec.Millis != 0 && !r.timed { // a recording that starts near 0 counts milliseconds throughout
		r.timed, r.times.Millis = true, rec.Millis < jsonl.EarliestMillis
	}
	if lang := f.Text("lang"); lang != "" && rec.Room == "" {
		rec.Room, rec.Kind = "lang/"+lang, "message"
		rec.User = fmt.Sprintf("%s-%d", f.ID("src"), f.Count("turn", math.MaxInt64)%speakers)
	}
	rec.Kind = cmp.Or(rec.Kind, "message")
	_, known := kinds[rec.Kind]
	switch unused := f.Unused(); {
	case f.Err() != nil:
		return rec, f.Err()
	case rec.Room == "" || rec.User == "":
		return rec, errors.New(`the record needs either "room" and "from", or "lang" and "src"`)
	case !known:
		return rec, fmt.Errorf("invalid kind %q: must be message, action, join or leave", rec.Kind)
	case !hasText && len(unused) > 0 && (rec.Kind == "message" || rec.Kind == "action"):
		return rec, fmt.Errorf(`the record has no "text", but the unknown keys %.40q`, unused[:min(len(unused), 8)])
	}
	return rec, nil
}

// Share returns how much of the file was read, from 0 to 1. It may be called
// while another goroutine reads.
func (r *Records) Share() float64 {
	if r.size == 0 {
		return 0
	}
	return float64(r.read.Load()) / float64(r.size)
}

// Close closes the file.
func (r *Records) Close() error { return r.file.Close() }

// counted counts the bytes that are read.
type counted struct {
	r io.Reader
	n *atomic.Int64
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}
