package files

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"image"
	"image/color"
	_ "image/gif" // its first picture
	"image/jpeg"
	"image/png"
	"io"
	"strings"

	"golang.org/x/image/draw"
	_ "golang.org/x/image/webp" // for image.Decode
)

const (
	// small is the name of the small image beside the parts of one.
	small = "small"
	// smallSide is the most that it has on a side.
	smallSide = 320
	// mostImage bounds the images of which there is a small one, and mostDecoded what they need in
	// memory: they are decoded there, one at a time.
	mostImage   = 32 << 20
	mostDecoded = 128 << 20
)

// look finds out what a file is, and makes a small image of a large one.
func (f *Files) look(ctx context.Context, r *Record, l Signed) error {
	r.App, r.File, r.Size = l.App, l.File, l.Size
	c := &content{ctx: ctx, files: f, source: f.cfg.Store, record: *r}
	begin := make([]byte, exifBytes)
	n, err := io.ReadFull(c, begin)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		return err
	}
	if r.Type = typeOf(begin[:n], ""); !strings.HasPrefix(r.Type, "image/") {
		return nil
	}
	c.at = 0
	is, kind, err := image.DecodeConfig(c)
	if err != nil || is.Width <= 0 || is.Height <= 0 {
		return nil // one of a kind that we do not know
	}
	held := orientationOf(begin[:n])
	if r.Width, r.Height = is.Width, is.Height; lies(held) {
		r.Width, r.Height = is.Height, is.Width
	}
	c.at = 0
	if r.Size > mostImage || is.Width > mostDecoded/is.Height/pixelBytes(is, kind, c) {
		return nil
	}
	f.thumb.Lock()
	defer f.thumb.Unlock()
	c.at = 0
	whole, _, err := image.Decode(c)
	if err != nil {
		return nil // it is kept as it is
	}
	data, err := shrunk(whole, held)
	if err != nil {
		return err
	}
	r.Thumb = true
	return f.put(ctx, r.App, f.part(r.Folder, small), data)
}

// pixelBytes is about what a pixel of an image needs in memory while that is decoded.
func pixelBytes(is image.Config, kind string, content io.Reader) int {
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

// shrunk returns a small version of an image: a JPEG, or a PNG where one can see through it.
func shrunk(whole image.Image, orientation int) ([]byte, error) {
	size := whole.Bounds().Size()
	side := max(size.X, size.Y)
	to := image.Rect(0, 0, max(1, size.X*min(side, smallSide)/side), max(1, size.Y*min(side, smallSide)/side))
	little := image.NewRGBA(to)
	draw.ApproxBiLinear.Scale(little, to, whole, whole.Bounds(), draw.Src, nil)
	data := new(bytes.Buffer)
	little = upright(little, orientation)
	if little.Opaque() {
		err := jpeg.Encode(data, little, &jpeg.Options{Quality: 80})
		return data.Bytes(), err
	}
	err := png.Encode(data, little)
	return data.Bytes(), err
}
