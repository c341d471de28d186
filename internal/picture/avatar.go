// Package picture decodes untrusted images within a memory limit, scales them, and removes the
// position from photos. Nodes and the Go SDK share it.
package picture

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	_ "image/gif" // the first frame
	"image/jpeg"
	"image/png"

	"golang.org/x/image/draw"
)

// AvatarSide is the largest width and height of an avatar, in pixels.
const AvatarSide = 256

// Limits bound the work of [Avatar] and its result.
type Limits struct {
	// Memory limits the decoded image, in bytes. It is checked before decoding.
	Memory int
	// Scans limits the scans of a JPEG file, each of which is a pass over all pixels; 0 = no limit.
	Scans int
	// Result limits the encoded avatar, in bytes.
	Result int
}

// ErrTooLarge is wrapped by the error for an image that exceeds a limit.
var ErrTooLarge = errors.New("the image is too large")

// Avatar returns the central square of a JPEG, PNG, GIF or WebP file, upright and with at most
// AvatarSide pixels a side. The result is newly encoded, so it has none of the file's metadata. It
// is a PNG if the image has transparency and that fits, and otherwise a JPEG. An animation gives
// its first frame.
func Avatar(file []byte, limits Limits) ([]byte, error) {
	whole, err := decode(file, limits)
	if err != nil {
		return nil, err
	}
	bounds := whole.Bounds()
	side := min(bounds.Dx(), bounds.Dy())
	square := image.Rect(0, 0, side, side).Add(bounds.Min).Add(image.Pt((bounds.Dx()-side)/2, (bounds.Dy()-side)/2))
	small := image.NewRGBA(image.Rect(0, 0, min(side, AvatarSide), min(side, AvatarSide)))
	draw.BiLinear.Scale(small, small.Rect, whole, square, draw.Src, nil) // averages, unlike ApproxBiLinear
	return encode(Upright(small, fileOrientation(file)), limits.Result)
}

func decode(file []byte, limits Limits) (image.Image, error) {
	config, format, err := image.DecodeConfig(bytes.NewReader(file))
	switch {
	case errors.Is(err, image.ErrFormat):
		return nil, errors.New("the file is not a JPEG, PNG, GIF or WebP image")
	case err != nil:
		return nil, fmt.Errorf("the %s image is damaged: %w", format, err)
	case config.Width <= 0 || config.Height <= 0:
		return nil, fmt.Errorf("the %s image has no pixels", format)
	}
	frame := webpChunk(file, "ANMF")
	if frame != nil {
		config.ColorModel = color.RGBA64Model // as large as the frame and its canvas
	}
	if pixels := limits.Memory / PixelBytes(config, format, bytes.NewReader(file)); config.Width > pixels/config.Height {
		return nil, fmt.Errorf("%w: it has %d × %d pixels, and the limit for this kind of file is %d in all; scale it down first", ErrTooLarge, config.Width, config.Height, pixels)
	}
	const startOfScan = "\xff\xda" // cannot occur in compressed data
	if scans := bytes.Count(file, []byte(startOfScan)); format == "jpeg" && limits.Scans > 0 && scans > limits.Scans {
		return nil, fmt.Errorf("%w: it has %d scans, and the limit is %d; save it as a baseline JPEG", ErrTooLarge, scans, limits.Scans)
	}
	var whole image.Image
	if frame != nil {
		whole, err = decodeFrame(frame, image.Rect(0, 0, config.Width, config.Height))
	} else {
		whole, _, err = image.Decode(bytes.NewReader(file))
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("the %s image is damaged: %w", format, err)
	case whole.Bounds().Empty():
		return nil, fmt.Errorf("the %s image has no pixels", format)
	}
	return whole, nil
}

// encode returns the best encoding that fits into limit bytes.
func encode(img *image.RGBA, limit int) ([]byte, error) {
	var out bytes.Buffer
	if !img.Opaque() {
		if err := png.Encode(&out, img); err != nil || out.Len() <= limit {
			return out.Bytes(), err
		}
		flat := image.NewRGBA(img.Rect)
		draw.Draw(flat, flat.Rect, image.White, image.Point{}, draw.Src)
		draw.Draw(flat, flat.Rect, img, image.Point{}, draw.Over)
		img = flat
	}
	for _, quality := range []int{92, 85, 75, 60, 40, 20, 5} {
		out.Reset()
		if err := jpeg.Encode(&out, img, &jpeg.Options{Quality: quality}); err != nil || out.Len() <= limit {
			return out.Bytes(), err
		}
	}
	return nil, fmt.Errorf("%w: it does not compress to %d bytes", ErrTooLarge, limit)
}
