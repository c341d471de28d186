package files

import (
	"bytes"
	"context"
	"errors"
	"image"
	_ "image/gif" // decodes the first frame
	"image/jpeg"
	"image/png"
	"io"
	"strings"

	_ "golang.org/x/image/webp" // for image.Decode

	"github.com/starling-im/starling/internal/picture"
)

const (
	// thumbName is the thumbnail's object name in the folder of an image's parts.
	thumbName = "small"
	// maxThumbSide limits a thumbnail's width and height: 320 CSS pixels at triple density.
	maxThumbSide = 960
	// An image gets a thumbnail only if it fits maxImageBytes as a file and maxDecodedBytes in
	// memory, where a large JPEG has a reduced size. Images are decoded one at a time.
	maxImageBytes   = 32 << 20
	maxDecodedBytes = 128 << 20
)

// inspect detects a file's type. For an image it also records the dimensions and stores a
// thumbnail.
func (f *Files) inspect(ctx context.Context, r *Record, l Signed) error {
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
	c.offset = 0
	config, kind, err := image.DecodeConfig(c)
	if err != nil || config.Width <= 0 || config.Height <= 0 {
		return nil // unsupported image format
	}
	orientation := picture.Orientation(begin[:n])
	if r.Width, r.Height = config.Width, config.Height; picture.Transposed(orientation) {
		r.Width, r.Height = config.Height, config.Width
	}
	if r.Size > maxImageBytes {
		return nil
	}
	f.thumb.Lock()
	defer f.thumb.Unlock()
	img, err := picture.Decode(c, config, kind, 2*maxThumbSide, maxDecodedBytes)
	if err != nil {
		return nil // keep the file without a thumbnail
	}
	data, err := encodeThumbnail(img, orientation)
	if err != nil {
		return err
	}
	r.Thumb = true
	return f.putThumbnail(ctx, *r, data)
}

// encodeThumbnail returns a thumbnail as a JPEG, or as a PNG if it has transparency.
func encodeThumbnail(img image.Image, orientation int) ([]byte, error) {
	size := img.Bounds().Size()
	side := max(size.X, size.Y)
	to := image.Pt(max(1, size.X*min(side, maxThumbSide)/side), max(1, size.Y*min(side, maxThumbSide)/side))
	thumb := picture.Reduce(img, img.Bounds(), to)
	data := new(bytes.Buffer)
	thumb = picture.Upright(thumb, orientation)
	if thumb.Opaque() {
		err := jpeg.Encode(data, thumb, &jpeg.Options{Quality: 80})
		return data.Bytes(), err
	}
	err := png.Encode(data, thumb)
	return data.Bytes(), err
}
