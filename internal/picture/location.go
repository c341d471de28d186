package picture

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"regexp"
)

// sdk/typescript/src/photos.ts does the same as this file. Both are tested with testdata/location.

const (
	// SignatureBytes is how much of a file IsPhoto needs.
	SignatureBytes = 12

	pngSignature = "\x89PNG\r\n\x1a\n"
	// maxDirectories and maxEntries limit the search in one block of Exif data.
	maxDirectories, maxEntries = 64, 1024
	entryBytes                 = 12
	// matchBytes limits the text of one coordinate with its markup.
	matchBytes = 256
)

var (
	tiffSignatures = []string{"II*\x00", "MM\x00*"}
	// containerBrand matches WebP, HEIF and AVIF, from the ninth byte.
	containerBrand = regexp.MustCompile(`^(WEBP|he[iv][cxms]|m[is]f[12]|avi[fs])`)
	// xmpCoordinate matches the end of a name such as exif:GPSLatitude, and the value.
	xmpCoordinate = regexp.MustCompile(`^itude(?:\s*=\s*["']|(?:\s+(?:xmlns|rdf):[^<>]*)?>)\s*([-+\d][-+\d.,/ NSEWe]*)`)
	// videoCoordinates matches a position in ISO 6709.
	videoCoordinates = regexp.MustCompile(`^[-+][\d.]+[-+][-+\d.]+`)
	// opaqueText matches a PNG text chunk, from its type, that can have a position in another encoding.
	opaqueText = regexp.MustCompile(`^((tEX|zTX|iTX)t(Raw profile type (exif|APP1|xmp)|exif:GPS)|zTXtXML:com\.adobe\.xmp|iTXtXML:com\.adobe\.xmp\x00\x01)`)
	// valueBytes is the size of each TIFF type.
	valueBytes = [...]uint64{0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8}
)

// IsPhoto reports whether a file begins as a JPEG, PNG, WebP, HEIF, AVIF or TIFF image, which includes DNG.
func IsPhoto(begin []byte) bool {
	has := func(at int, text string) bool { return bytes.HasPrefix(begin[at:], []byte(text)) }
	return len(begin) >= SignatureBytes && (has(0, "\xff\xd8\xff") || has(0, pngSignature) || has(0, tiffSignatures[0]) || has(0, tiffSignatures[1]) ||
		(has(0, "RIFF") || has(4, "ftyp")) && containerBrand.Match(begin[8:]))
}

// StripLocation overwrites the GPS position in a photo. No byte moves, so the offsets of gain maps,
// maker notes and HEIF items stay valid.
func StripLocation(file []byte) {
	if !bytes.HasPrefix(file, []byte(pngSignature)) {
		stripMetadata(file)
		return
	}
	const framing = 12 // a chunk's length, type and checksum
	rest := file[len(pngSignature):]
	for len(rest) >= framing && uint64(binary.BigEndian.Uint32(rest)) <= uint64(len(rest)-framing) {
		end := 8 + int(binary.BigEndian.Uint32(rest))
		if chunk := rest[4:end]; string(chunk[:4]) != "IDAT" {
			before := crc32.ChecksumIEEE(chunk)
			if opaqueText.Match(chunk) {
				clear(chunk)
				copy(chunk, "voId") // a private type that readers skip
			}
			stripMetadata(chunk)
			if after := crc32.ChecksumIEEE(chunk); after != before {
				binary.BigEndian.PutUint32(rest[end:], after)
			}
		}
		rest = rest[end+4:]
	}
	stripMetadata(rest)
}

// stripMetadata finds metadata by its content, because phones append further images and videos in
// formats of their own. Each match needs too many exact bytes to occur in compressed pixels.
func stripMetadata(data []byte) {
	from := func(at int) []byte { return data[min(at, len(data)):min(at+matchBytes, len(data))] }
	for _, signature := range tiffSignatures {
		for at := range occurrences(data, signature) {
			end := len(data)
			if at >= 10 && string(data[at-10:at-8]) == "\xff\xe1" { // damaged offsets must not reach beyond a JPEG segment
				end = min(end, at-8+int(binary.BigEndian.Uint16(data[at-8:])))
			}
			if end >= at+8 {
				stripExif(data[at:end])
			}
		}
	}
	for at := range occurrences(data, "itude") {
		if match := xmpCoordinate.FindSubmatch(from(at)); match != nil {
			copy(match[1], bytes.Repeat([]byte(" "), len(match[1])))
		}
	}
	stripVideoMetadata(data)
}

func occurrences(data []byte, text string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; ; at++ {
			distance := bytes.Index(data[at:], []byte(text))
			if at += distance; distance < 0 || !yield(at) {
				return
			}
		}
	}
}

// exif is a block of Exif data, from its TIFF header.
type exif struct {
	binary.ByteOrder
	data []byte
}

// span returns as much of a range as exists.
func (x exif) span(at, n uint64) []byte {
	size := uint64(len(x.data))
	return x.data[min(at, size):min(at+n, size)]
}

// entries returns the complete entries of a directory.
func (x exif) entries(at uint64) (all [][]byte) {
	count := x.span(at, 2)
	if at < 8 || len(count) < 2 || x.Uint16(count) > maxEntries {
		return nil
	}
	for rest := x.span(at+2, entryBytes*uint64(x.Uint16(count))); len(rest) >= entryBytes; rest = rest[entryBytes:] {
		all = append(all, rest[:entryBytes])
	}
	return all
}

func stripExif(tiff []byte) {
	x := exif{binary.LittleEndian, tiff}
	if tiff[0] == 'M' {
		x.ByteOrder = binary.BigEndian
	}
	const gpsTag = 0x8825
	link := tiff[4:8]
	for range maxDirectories {
		at := uint64(x.Uint32(link))
		entries := x.entries(at)
		for _, e := range entries {
			if x.Uint16(e) == gpsTag && x.Uint32(e[4:]) == 1 {
				x.emptyGPS(uint64(x.Uint32(e[8:])))
			}
		}
		if link = x.span(at+2+entryBytes*uint64(len(entries)), 4); len(entries) == 0 || len(link) < 4 {
			return
		}
	}
}

// emptyGPS zeroes a GPS directory. It leaves other entries, to which a stale pointer may lead.
func (x exif) emptyGPS(at uint64) {
	const lastTag, maxValueBytes = 0x1f, 1024
	for _, e := range x.entries(at) {
		kind := int(x.Uint16(e[2:]))
		if x.Uint16(e) > lastTag || kind == 0 || kind >= len(valueBytes) {
			continue
		}
		if size, offset := valueBytes[kind]*uint64(x.Uint32(e[4:])), uint64(x.Uint32(e[8:])); size > 4 && size <= maxValueBytes && offset >= 8 {
			clear(x.span(offset, size))
		}
		clear(e)
		clear(x.span(at, 2))
	}
}
