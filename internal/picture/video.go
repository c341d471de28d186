package picture

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// sdk/typescript/src/photos.ts does the same as this file. Both are tested with testdata/video.

const (
	// maxBoxes limits the boxes whose headers are read. A camera writes a few dozen.
	maxBoxes = 4096
	// maxMetadataBytes limits the metadata that is held in memory, which includes cover pictures.
	maxMetadataBytes = 256 << 20
)

// firstBoxes are the types with which an MP4, 3GP or QuickTime file begins.
var firstBoxes = []string{"ftyp", "moov", "mdat", "wide"}

// IsVideo reports whether a file begins as an MP4, 3GP or QuickTime file that is not a photo.
func IsVideo(begin []byte) bool {
	return len(begin) >= SignatureBytes && slices.Contains(firstBoxes, string(begin[4:8])) && !IsPhoto(begin)
}

// WithoutLocation returns a view of a video in which the GPS position is overwritten. It reads only
// the metadata, and no byte moves.
func WithoutLocation(video io.ReaderAt, size int64) (*io.SectionReader, error) {
	view, held := &patched{file: video}, int64(0)
	for at, boxes := int64(0), 0; at+8 <= size; boxes++ {
		kind, header, length, err := readBox(video, at, size)
		switch {
		case err != nil:
			return nil, err
		case boxes == maxBoxes:
			return nil, fmt.Errorf("the video has more than %d boxes", maxBoxes)
		case kind == "moof": // a long video has thousands of fragments, which follow its metadata
			length = size
		case kind == "moov", kind == "trak":
			length = header // their children follow
		case kind == "udta", kind == "meta", kind == "uuid", kind == "free":
			if held += length; held > maxMetadataBytes {
				return nil, fmt.Errorf("the video has more than %d MiB of metadata", maxMetadataBytes>>20)
			}
			data := make([]byte, length)
			if _, err := io.ReadFull(io.NewSectionReader(video, at, length), data); err != nil {
				return nil, err
			}
			stripMetadata(data)
			view.patches = append(view.patches, patch{at, data})
		}
		at += length
	}
	return io.NewSectionReader(view, 0, size), nil
}

// readBox reads a box's header. A box whose length is missing or invalid reaches to the end of the file.
func readBox(video io.ReaderAt, at, size int64) (kind string, header, length int64, err error) {
	var data [16]byte
	if _, err := video.ReadAt(data[:], at); err != nil && !errors.Is(err, io.EOF) {
		return "", 0, 0, err
	}
	header, length = 8, int64(binary.BigEndian.Uint32(data[:]))
	if length == 1 {
		header, length = 16, int64(binary.BigEndian.Uint64(data[8:]))
	}
	if length < header || length > size-at {
		length = size - at
	}
	return string(data[4:8]), header, length, nil
}

// stripVideoMetadata overwrites the three forms of a video's position, also in a motion photo.
func stripVideoMetadata(data []byte) {
	position := func(at int) []byte {
		return videoCoordinates.Find(data[min(at, len(data)):min(at+matchBytes, len(data))])
	}
	for at := range occurrences(data, "\xa9xyz") { // Android
		if text := position(at + 8); text != nil {
			clear(text)
			copy(data[at:], "free")
		}
	}
	for at := range occurrences(data, "data\x00\x00\x00\x01") { // iOS: a text in a list of items, after its locale
		if text := position(at + 12); bytes.Contains(text, []byte(".")) { // without a point, it may be a phone number
			clear(text)
		}
	}
	for at := range occurrences(data, "loci\x00\x00\x00\x00") { // 3GPP, which FFmpeg also writes into MP4
		if at < 4 {
			continue
		}
		if length := int64(binary.BigEndian.Uint32(data[at-4:])); length >= 12 && length <= int64(len(data)-at+4) {
			clear(data[at : at-4+int(length)])
			copy(data[at:], "free")
		}
	}
}

// patched is a file with some ranges replaced.
type patched struct {
	file    io.ReaderAt
	patches []patch
}

type patch struct {
	at   int64
	data []byte
}

func (p *patched) ReadAt(into []byte, at int64) (int, error) {
	n, err := p.file.ReadAt(into, at)
	for _, patch := range p.patches {
		if from, to := max(at, patch.at), min(at+int64(n), patch.at+int64(len(patch.data))); from < to {
			copy(into[from-at:to-at], patch.data[from-patch.at:])
		}
	}
	return n, err
}
