package files

import (
	"bytes"
	"context"
	"errors"
	"image"
	_ "image/gif" // its first picture
	"image/jpeg"
	"image/png"
	"io"
	"strings"

	"golang.org/x/image/draw"
	_ "golang.org/x/image/webp" // for image.Decode

	"github.com/starling-im/starling/internal/picture"
)

const (
	// small is the name of the small image beside the parts of one.
	small = "small"
	// smallSide is the most that it has on a side: 320 CSS pixels on a screen of triple density.
	smallSide = 960
	// mostImage bounds the images of which there is a small one, and mostDecoded what they need in
	// memory: they are decoded there, one at a time.
	mostImage   = 32 << 20
	mostDecoded = 128 << 20
)

// look finds out what a file is, and makes a small image of a large one.
func (f *Files) look(ctx context.Context, r *Record, l Signed) error {
	r.App, r.File, r.Size = l.App, l.File, l.Size
	c := &content{ctx: ctx, files: f, source: f.cfg.Store, record: *r}
	begin := make([]byte, picture.HeaderBytes)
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
	held := picture.Orientation(begin[:n])
	if r.Width, r.Height = is.Width, is.Height; picture.Transposed(held) {
		r.Width, r.Height = is.Height, is.Width
	}
	c.at = 0
	if r.Size > mostImage || is.Width > mostDecoded/is.Height/picture.PixelBytes(is, kind, c) {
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

// shrunk returns a small version of an image: a JPEG, or a PNG where one can see through it.
func shrunk(whole image.Image, orientation int) ([]byte, error) {
	size := whole.Bounds().Size()
	side := max(size.X, size.Y)
	to := image.Rect(0, 0, max(1, size.X*min(side, smallSide)/side), max(1, size.Y*min(side, smallSide)/side))
	little := scaled(whole, to)
	data := new(bytes.Buffer)
	little = picture.Upright(little, orientation)
	if little.Opaque() {
		err := jpeg.Encode(data, little, &jpeg.Options{Quality: 80})
		return data.Bytes(), err
	}
	err := png.Encode(data, little)
	return data.Bytes(), err
}

// scaled reduces an image. One bilinear step reads only 2 x 2 pixels for each result, which breaks up
// thin lines and text, so a large image takes two steps. The better kernels of package draw would
// need more memory than the decoded image.
func scaled(from image.Image, to image.Rectangle) *image.RGBA {
	if double := (image.Rectangle{Max: to.Max.Mul(2)}); from.Bounds().Dx() > double.Dx() || from.Bounds().Dy() > double.Dy() {
		from = scaledOnce(from, double)
	}
	return scaledOnce(from, to)
}

func scaledOnce(from image.Image, to image.Rectangle) *image.RGBA {
	result := image.NewRGBA(to)
	draw.ApproxBiLinear.Scale(result, to, from, from.Bounds(), draw.Src, nil)
	return result
}
