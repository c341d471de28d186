package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

var errUTF16 = errors.New("the input is damaged UTF-16")

// Transcode removes a leading BOM from r, and converts UTF-16 with a BOM to UTF-8. Other input
// passes unchanged. It is for interactive input, where the caller rejects single lines and
// continues; files use [NewReader]. Transcode waits for the first byte of r.
func Transcode(r io.Reader) io.Reader {
	in := bufio.NewReader(r)
	skip := func(mark string) bool {
		found := hasPrefix(in, mark)
		if found {
			_, _ = in.Discard(len(mark)) // the bytes are buffered
		}
		return found
	}
	if _, err := in.Peek(1); err != nil {
		return failedReader{err} // a terminal reports the end of the input only once
	}
	switch {
	case skip("\xff\xfe"):
		return &utf16Reader{in: in, order: binary.LittleEndian}
	case skip("\xfe\xff"):
		return &utf16Reader{in: in, order: binary.BigEndian}
	}
	skip(string(bom))
	return in
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// utf16Reader converts UTF-16 to UTF-8. The decoder of golang.org/x/text would replace damaged
// input with U+FFFD; this one fails.
type utf16Reader struct {
	in    *bufio.Reader
	order binary.ByteOrder
	unit  [2]byte
	out   bytes.Buffer
	err   error // returned after out
}

func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.err == nil && (u.out.Len() == 0 || u.out.Len() < len(p) && u.in.Buffered() > 0) {
		var c rune
		if c, u.err = u.readRune(); u.err == nil {
			u.out.WriteRune(c)
		}
	}
	if u.out.Len() == 0 {
		return 0, u.err
	}
	return u.out.Read(p)
}

func (u *utf16Reader) readRune() (rune, error) {
	c, err := u.readUnit()
	if err != nil || !utf16.IsSurrogate(c) {
		return c, err
	}
	low, err := u.readUnit()
	if err != nil && err != io.EOF {
		return 0, err
	}
	if c = utf16.DecodeRune(c, low); c == utf8.RuneError {
		return 0, errUTF16
	}
	return c, nil
}

func (u *utf16Reader) readUnit() (rune, error) {
	_, err := io.ReadFull(u.in, u.unit[:])
	switch {
	case err == io.ErrUnexpectedEOF:
		return 0, errUTF16
	case err != nil:
		return 0, err
	}
	return rune(u.order.Uint16(u.unit[:])), nil
}
