package picture

import (
	"bytes"
	"encoding/binary"
	"image"
)

// HeaderBytes is how much of a file Orientation needs.
const HeaderBytes = 64 << 10

// Orientation returns the Exif orientation of a JPEG file: 1 to 8, where 1 is upright.
func Orientation(begin []byte) int {
	_, tiff, ok := bytes.Cut(begin, []byte("Exif\x00\x00"))
	if !ok || !bytes.HasPrefix(begin, []byte{0xff, 0xd8}) {
		return 1
	}
	return tiffOrientation(tiff)
}

// fileOrientation is like Orientation, but also reads WebP files, whose Exif data follows the pixels.
func fileOrientation(file []byte) int {
	if exif := webpChunk(file, "EXIF"); exif != nil {
		return tiffOrientation(bytes.TrimPrefix(exif, []byte("Exif\x00\x00"))) // some encoders keep JPEG's prefix
	}
	return Orientation(file[:min(len(file), HeaderBytes)])
}

func tiffOrientation(tiff []byte) int {
	if len(tiff) < 8 {
		return 1
	}
	var order binary.ByteOrder = binary.LittleEndian
	if tiff[0] == 'M' {
		order = binary.BigEndian
	}
	at := int(order.Uint32(tiff[4:]))
	if at < 0 || at > len(tiff)-2 {
		return 1
	}
	const tag = 0x0112
	entries := tiff[at+2:]
	for range order.Uint16(tiff[at:]) {
		if len(entries) < entryBytes {
			break
		}
		if is := int(order.Uint16(entries[8:])); order.Uint16(entries) == tag && is >= 1 && is <= 8 {
			return is
		}
		entries = entries[entryBytes:]
	}
	return 1
}

// Transposed reports whether an orientation swaps width and height.
func Transposed(orientation int) bool { return orientation >= 5 }

// Upright rotates and mirrors an image as its orientation says.
func Upright(from *image.RGBA, orientation int) *image.RGBA {
	w, h := from.Rect.Dx(), from.Rect.Dy()
	size := image.Rect(0, 0, w, h)
	if Transposed(orientation) {
		size = image.Rect(0, 0, h, w)
	}
	to := image.NewRGBA(size)
	for y := range size.Dy() {
		for x := range size.Dx() {
			at := [...]image.Point{
				1: {x, y}, 2: {w - 1 - x, y}, 3: {w - 1 - x, h - 1 - y}, 4: {x, h - 1 - y},
				5: {y, x}, 6: {y, h - 1 - x}, 7: {w - 1 - y, h - 1 - x}, 8: {w - 1 - y, x},
			}[orientation]
			to.SetRGBA(x, y, from.RGBAAt(at.X, at.Y))
		}
	}
	return to
}
