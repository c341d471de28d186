package files

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/jpeg"
	"image/png"
	"runtime"
	"strings"
	"testing"

	"github.com/starling-im/starling/room"
)

// truncatedJPEG returns the start of a JPEG with the given dimensions.
func truncatedJPEG(t *testing.T, width, height uint16, progressive bool) string {
	t.Helper()
	encoded := new(bytes.Buffer)
	if err := jpeg.Encode(encoded, image.NewRGBA(image.Rect(0, 0, 16, 16)), nil); err != nil {
		t.Fatal(err)
	}
	size := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, height), width)
	photo := strings.Replace(encoded.String(), "\x08\x00\x10\x00\x10", "\x08"+string(size), 1)
	if progressive {
		photo = strings.Replace(photo, "\xff\xc0", "\xff\xc2", 1)
		photo = strings.Replace(photo, "\x03\x11\x00\x3f\x00", "\x03\x11\x00\x00\x00", 1) // the first scan has one coefficient
	}
	return photo
}

// truncatedPNG16 returns the start of a PNG with 16 bits per channel.
func truncatedPNG16(t *testing.T, width, height uint32) string {
	t.Helper()
	encoded := new(bytes.Buffer)
	if err := png.Encode(encoded, image.NewNRGBA64(image.Rect(0, 0, 16, 16))); err != nil {
		t.Fatal(err)
	}
	b := encoded.Bytes()
	binary.BigEndian.PutUint32(b[16:], width)
	binary.BigEndian.PutUint32(b[20:], height)
	binary.BigEndian.PutUint32(b[29:], crc32.ChecksumIEEE(b[12:29]))
	return string(b)
}

// A small file can declare huge dimensions. An image that would need too much memory is not
// decoded at its full size.
func TestImageMemoryLimit(t *testing.T) {
	for _, x := range []struct {
		what, content string
		decoded       bool
	}{
		{"a photograph of 40 megapixels", truncatedJPEG(t, 7300, 5480, false), true},
		{"one of 50 megapixels", truncatedJPEG(t, 8160, 6144, false), false},
		{"a progressive JPEG of 8 megapixels", truncatedJPEG(t, 3264, 2448, true), true},
		{"one of 12 megapixels", truncatedJPEG(t, 4000, 3000, true), false},
		{"one that hides it", strings.Replace(truncatedJPEG(t, 7000, 7000, true), "\xff\xdb", "\xff\xff\xdb", 1), false},
		{"one of 4 gigapixels", truncatedJPEG(t, 65000, 65000, true), false},
		{"a PNG of 16 megapixels", truncatedPNG16(t, 4000, 4000), true},
		{"one of 20 megapixels", truncatedPNG16(t, 5000, 4000), false},
	} {
		h := newFixture(t)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		h.put("lobby", []byte(x.content))
		runtime.ReadMemStats(&after)
		took := (after.TotalAlloc - before.TotalAlloc) >> 20
		if decoded := took > 32; decoded != x.decoded || took > maxDecodedBytes>>20+8 {
			t.Errorf("%s takes %d MiB", x.what, took)
		}
	}
}

// grayJPEG returns a complete JPEG with 4:2:0 sampling, in which a zero bit codes each symbol.
func grayJPEG(width, height int, progressive bool) []byte {
	frame, lastCoefficient, unitBits := "\xc0", "\x3f", 12
	if progressive {
		frame, lastCoefficient, unitBits = "\xc2", "\x00", 6
	}
	size, table := binary.BigEndian.AppendUint32(nil, uint32(height<<16|width)), "\x01"+strings.Repeat("\x00", 16)
	return []byte("\xff\xd8\xff\xdb\x00\x43\x00" + strings.Repeat("\x01", 64) +
		"\xff" + frame + "\x00\x11\x08" + string(size) + "\x03\x01\x22\x00\x02\x11\x00\x03\x11\x00" +
		"\xff\xc4\x00\x26\x00" + table + "\x10" + table + "\xff\xda\x00\x0c\x03\x01\x00\x02\x00\x03\x00\x00" + lastCoefficient + "\x00" +
		strings.Repeat("\x00", width/16*height/16*unitBits/8) + "\xff\xd9")
}

func TestLargePhotosGetThumbnails(t *testing.T) {
	for _, progressive := range []bool{false, true} {
		h := newFixture(t)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r, err := h.nodes[0].Record(t.Context(), "", room.ID{App: "demo", Room: "lobby"}, h.put("lobby", grayJPEG(8064, 6048, progressive)))
		runtime.ReadMemStats(&after)
		if took := (after.TotalAlloc - before.TotalAlloc) >> 20; err != nil || !r.Thumb || r.Width != 8064 || took > 64 {
			t.Errorf("progressive %t: %d MiB give the record %+v, %v", progressive, took, r, err)
		}
	}
}

// Every source pixel counts in a reduction to a quarter, so that thin lines do not vanish.
func TestThumbnailKeepsThinLines(t *testing.T) {
	lined := image.NewGray(image.Rect(0, 0, 4*maxThumbSide, 16))
	for i := range lined.Pix {
		if i%4 != 0 {
			lined.Pix[i] = 255
		}
	}
	data, err := encodeThumbnail(lined, 1)
	if err != nil {
		t.Fatal(err)
	}
	thumbnail, err := jpeg.Decode(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	red, _, _, _ := thumbnail.At(100, 2).RGBA()
	if size := thumbnail.Bounds().Size(); size != image.Pt(960, 4) || red>>8 < 180 || red>>8 > 200 {
		t.Errorf("the thumbnail has the size %v and the brightness %d, want 960 x 4 and about 191", size, red>>8)
	}
}

func TestImageWithoutPixelsGetsNoThumbnail(t *testing.T) {
	// The GIF's screen is 1 x 1, and its frame 0 x 0.
	gif := "GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff\x2c" + strings.Repeat("\x00", 9) + "\x02\x01\x2c\x00\x3b"
	h := newFixture(t)
	r, err := h.nodes[0].Record(t.Context(), "", room.ID{App: "demo", Room: "lobby"}, h.put("lobby", []byte(gif)))
	if h.ok(err); r.Type != "image/gif" || r.Thumb {
		t.Errorf("the record is %+v, want a GIF without a thumbnail", r)
	}
}
