package meter

import (
	"encoding/binary"
	"fmt"
)

// reader reads part of a module. After the first error it is empty and returns zeros.
type reader struct {
	data     []byte // the whole module, so that pos is a file offset
	pos, end int
	err      *error // shared with the readers of enclosing parts
}

func (r *reader) failf(format string, args ...any) {
	if *r.err == nil {
		*r.err = fmt.Errorf("at byte %d: %s", r.pos, fmt.Sprintf(format, args...))
	}
}

func (r *reader) ok() bool { return *r.err == nil }

func (r *reader) more() bool { return r.ok() && r.pos < r.end }

// since returns the bytes read from an earlier position on.
func (r *reader) since(pos int) []byte { return r.data[pos:r.pos] }

func (r *reader) bytes(n uint32) []byte {
	if uint64(n) > uint64(r.end-r.pos) {
		r.failf("unexpected end")
	}
	if !r.ok() {
		return nil
	}
	r.pos += int(n)
	return r.since(r.pos - int(n))
}

func (r *reader) byte() byte {
	if !r.more() {
		r.failf("unexpected end")
		return 0
	}
	r.pos++
	return r.data[r.pos-1]
}

func (r *reader) u32() (v uint32) {
	for shift := 0; ; shift += 7 {
		b := r.byte()
		if shift == 28 && b > 0x0f {
			r.failf("an integer is too large")
			return 0
		}
		v |= uint32(b&0x7f) << shift
		if b < 0x80 {
			return v
		}
	}
}

// skipSigned skips a signed integer of at most n bytes.
func (r *reader) skipSigned(n int) {
	for range n {
		if r.byte() < 0x80 {
			return
		}
	}
	r.failf("an integer is too large")
}

// count reads the length of a list whose items take at least one byte each.
func (r *reader) count(what string, limit int) int {
	n := r.u32()
	if uint64(n) > uint64(limit) {
		r.failf("%d %s; the limit is %d", n, what, limit)
	} else if int(n) > r.end-r.pos {
		r.failf("unexpected end")
	}
	if !r.ok() {
		return 0
	}
	return int(n)
}

// index reads an index below n.
func (r *reader) index(what string, n int) uint32 {
	i := r.u32()
	if uint64(i) >= uint64(n) {
		r.failf("there is no %s %d", what, i)
		return 0
	}
	return i
}

func (r *reader) name() string {
	return string(r.bytes(uint32(r.count("bytes in a name", maxNameBytes))))
}

// part reads a length, and returns a reader of that many bytes.
func (r *reader) part() reader {
	n := len(r.bytes(r.u32()))
	return reader{r.data, r.pos - n, r.pos, r.err}
}

// finish checks that nothing is left.
func (r *reader) finish() {
	if r.more() {
		r.failf("%d unexpected bytes", r.end-r.pos)
	}
}

func isValueType(t byte) bool { return t >= typeF64 && t <= typeI32 || isReferenceType(t) }

func isReferenceType(t byte) bool { return t == typeFuncref || t == typeExternref }

func (r *reader) valueType() byte {
	t := r.byte()
	if t == typeV128 {
		r.failf("SIMD is not supported")
	} else if !isValueType(t) {
		r.failf("unsupported type 0x%02x", t)
	}
	return t
}

func (r *reader) referenceType() byte {
	t := r.byte()
	if !isReferenceType(t) {
		r.failf("unsupported reference type 0x%02x", t)
	}
	return t
}

// limits reads the minimum and maximum size of a memory or table.
func (r *reader) limits() (least, most uint32) {
	switch flags := r.byte(); flags {
	case 0:
		return r.u32(), 1<<32 - 1
	case 1:
		return r.u32(), r.u32()
	case 2, 3:
		r.failf("threads and shared memory are not supported")
	default:
		r.failf("unsupported limits 0x%02x", flags)
	}
	return 0, 0
}

func appendU32(b []byte, v uint32) []byte { return binary.AppendUvarint(b, uint64(v)) }

// appendSigned appends a number that is not negative in the signed encoding.
func appendSigned(b []byte, v uint32) []byte {
	for ; v >= 0x40; v >>= 7 {
		b = append(b, byte(v)|0x80)
	}
	return append(b, byte(v))
}

// appendSized appends a length and that many bytes.
func appendSized[T string | []byte](b []byte, data T) []byte {
	return append(appendU32(b, uint32(len(data))), data...)
}
