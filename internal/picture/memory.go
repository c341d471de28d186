package picture

import (
	"bufio"
	"encoding/binary"
	"image"
	"image/color"
	"io"
)

// PixelBytes estimates the memory that a decoder needs for each pixel of an image.
func PixelBytes(is image.Config, kind string, content io.Reader) int {
	switch {
	case kind == "jpeg" && progressive(content):
		return 16 // all coefficients are kept
	case is.ColorModel == color.YCbCrModel || is.ColorModel == color.GrayModel:
		return 3 // as photographs
	}
	return 8 // 16 bits for each colour
}

// progressive reports whether a JPEG comes in several scans, each of which makes all of it finer. One
// that begins in an odd way counts as such.
func progressive(jpeg io.Reader) bool {
	r := bufio.NewReader(jpeg)
	_, err := r.Discard(2)
	for err == nil {
		var segment struct{ Marker, Bytes uint16 }
		if err = binary.Read(r, binary.BigEndian, &segment); err != nil {
			break
		}
		switch m := segment.Marker; {
		case m == 0xffc0 || m == 0xffc1:
			return false
		case m == 0xffc4 || m == 0xffdb || m == 0xffdd || m == 0xfffe || m&0xfff0 == 0xffe0: // tables, and what programs say
			_, err = r.Discard(int(segment.Bytes) - 2)
		default:
			return true
		}
	}
	return true
}
