package picture

import (
	"bytes"
	"image"
	"math"
	"slices"
)

const (
	// maxTileSide and maxTilePixels limit a tile, and maxTiles their number.
	maxTileSide, maxTilePixels, maxTiles = 2000, 2_100_000, 8
	// maxAspect is the ratio of height to width from which an image is cut. Phones' screens stay below.
	maxAspect = 2.5
)

// Tiles returns an image at a size at which its text is legible: upright, without metadata, and as
// a JPEG or PNG. A tall image, such as a scrolling screenshot, is cut into overlapping tiles, from
// the top. memory limits the decoded image and resultBytes all tiles together.
func Tiles(file []byte, memory, resultBytes int) ([][]byte, error) {
	config, format, err := image.DecodeConfig(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	orientation := fileOrientation(file)
	width, height := config.Width, config.Height
	if Transposed(orientation) {
		width, height = height, width
	}
	count := 1
	if float64(height) > maxAspect*float64(width) {
		count = min(maxTiles, divideUp(height, max(2*width, maxTileSide)))
	}
	img, err := Decode(bytes.NewReader(file), config, format, count*maxTileSide, memory)
	if err != nil {
		return nil, err
	}
	tiles := make([][]byte, count)
	for i := range tiles {
		area := tileArea(img.Bounds(), i, count)
		w, h := float64(area.Dx()), float64(area.Dy())
		factor := min(1, maxTileSide/max(w, h), math.Sqrt(maxTilePixels/(w*h)))
		tile := Reduce(img, area, image.Pt(max(1, int(w*factor+0.5)), max(1, int(h*factor+0.5))))
		if tiles[i], err = encode(Upright(tile, orientation), resultBytes/count); err != nil {
			return nil, err
		}
	}
	if slices.Contains([]int{3, 4, 7, 8}, orientation) { // the stored image ends with the top
		slices.Reverse(tiles)
	}
	return tiles, nil
}

// tileArea cuts the longer side. The overlap keeps each line of text whole in one tile.
func tileArea(whole image.Rectangle, i, count int) image.Rectangle {
	w, h := whole.Dx(), whole.Dy()
	area := image.Rect(0, h*i/count, w, h*(i+1)/count)
	if w > h {
		area = image.Rect(w*i/count, 0, w*(i+1)/count, h)
	}
	return area.Add(whole.Min).Inset(-max(16, min(w, h)/25)).Intersect(whole)
}
