package picture

import (
	"bufio"
	"bytes"
)

// bitReader reads a JPEG's markers and entropy-coded data. After an error, its results mean nothing.
type bitReader struct {
	in    *bufio.Reader
	err   error
	bits  uint32
	count uint // of the lowest bits, which are unread
}

func (r *bitReader) rawByte() (b byte) {
	if r.err == nil {
		b, r.err = r.in.ReadByte()
	}
	return b
}

// nextMarker skips to the next marker, and returns its second byte.
func (r *bitReader) nextMarker() byte {
	r.count = 0
	for previous := byte(0); r.err == nil; {
		b := r.rawByte()
		if previous == 0xff && b != 0 && b != 0xff {
			return b
		}
		previous = b
	}
	return 0
}

func (r *bitReader) fill() {
	b := r.rawByte()
	if b == 0xff && r.rawByte() != 0 { // a marker inside a block
		r.err = errJPEG
	}
	r.bits, r.count = r.bits<<8|uint32(b), r.count+8
}

// unsigned reads up to 16 bits.
func (r *bitReader) unsigned(n int) int {
	for r.count < uint(n) {
		r.fill()
	}
	r.count -= uint(n)
	return int(r.bits >> r.count & (1<<n - 1))
}

// signed reads a coefficient of n bits.
func (r *bitReader) signed(n int) int {
	v := r.unsigned(n)
	if 2*v < 1<<n {
		v -= 1<<n - 1
	}
	return v
}

// huffmanTable is a canonical Huffman code.
type huffmanTable struct {
	counts  [16]byte // of the codes of each length
	symbols []byte
}

func (r *bitReader) symbol(t *huffmanTable) int {
	rank, shorter := 0, 0 // the rank among the codes of this length, and the number of shorter ones
	for _, count := range &t.counts {
		if r.count == 0 {
			r.fill()
		}
		r.count--
		if rank = rank<<1 | int(r.bits>>r.count&1); rank < int(count) {
			return int(t.symbols[shorter+rank])
		}
		rank, shorter = rank-int(count), shorter+int(count)
	}
	r.err = errJPEG
	return 0
}

func (d *reducedJPEG) readHuffman(data []byte) error {
	const header = 17
	for len(data) > 0 {
		class, id, end := data[0]>>4, data[0]&15, header
		if len(data) < header || class > 1 || id > 3 {
			return errJPEG
		}
		for _, count := range data[1:header] {
			end += int(count)
		}
		if len(data) < end {
			return errJPEG
		}
		d.huffman[class][id] = huffmanTable{[16]byte(data[1:]), bytes.Clone(data[header:end])}
		data = data[end:]
	}
	return nil
}
