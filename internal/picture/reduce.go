package picture

import (
	"errors"
	"image"
	"image/color"
	"io"

	"golang.org/x/image/draw"
)

var errEmpty = errors.New("the image has no pixels")

// Decode decodes an image within a memory limit in bytes. config and format are the results of
// image.DecodeConfig. A JPEG that does not fit is decoded at a reduced size, whose longer side has
// at least side pixels if the limit allows.
func Decode(file io.ReadSeeker, config image.Config, format string, side, memory int) (image.Image, error) {
	if config.Width <= 0 || config.Height <= 0 {
		return nil, errEmpty
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	fits := config.Width <= memory/config.Height/PixelBytes(config, format, file)
	switch _, err := file.Seek(0, io.SeekStart); {
	case err != nil:
		return nil, err
	case fits:
		img, _, err := image.Decode(file)
		if err == nil && img.Bounds().Empty() {
			return nil, errEmpty
		}
		return img, err
	case format == "jpeg" && (config.ColorModel == color.YCbCrModel || config.ColorModel == color.GrayModel):
		return decodeReduced(file, side, memory)
	}
	return nil, ErrTooLarge
}

// Reduce scales an area of an image down. One bilinear step reads only 2 x 2 pixels for each result,
// which breaks up thin lines and text, so a large image takes two steps. The better kernels of
// package draw would need more memory than the decoded image.
func Reduce(from image.Image, area image.Rectangle, size image.Point) *image.RGBA {
	if double := size.Mul(2); area.Dx() > double.X || area.Dy() > double.Y {
		from = scale(from, area, double)
		area = from.Bounds()
	}
	return scale(from, area, size)
}

func scale(from image.Image, area image.Rectangle, size image.Point) *image.RGBA {
	result := image.NewRGBA(image.Rectangle{Max: size})
	draw.ApproxBiLinear.Scale(result, result.Rect, from, area, draw.Src, nil)
	return result
}
