package picture

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	"io"
	"math"
)

// maxReducedScans limits the passes over a large JPEG's blocks. Encoders write about ten.
const maxReducedScans = 32

var errJPEG = errors.New("the JPEG image is damaged or of an unsupported kind")

// reducedJPEG decodes a baseline or progressive JPEG (ITU-T T.81) at n/8 of its size, by keeping
// only the n × n lowest frequencies of each block. Package jpeg keeps all 64, in four bytes each.
type reducedJPEG struct {
	bitReader
	side, memory int // see Decode

	n               int
	slots           [64]int // where a block keeps each coefficient, in zigzag order; -1 = nowhere
	size            image.Point
	sampling, units image.Point // the highest sampling factors, and the number of MCUs
	progressive     bool
	components      []component
	quantization    [4][64]uint16
	huffman         [2][4]huffmanTable // DC and AC
	restartInterval int
	scans           int
}

// component is one color channel.
type component struct {
	id, table    byte
	sampling     image.Point
	stride       int      // blocks in a row
	coefficients []int16  // n × n for each block; after transform, its samples
	nonzero      []uint64 // a bit for each of a block's 64 coefficients, which refinement scans need
	dc, ac       *huffmanTable
	prediction   int
}

func decodeReduced(file io.Reader, side, memory int) (image.Image, error) {
	d := &reducedJPEG{bitReader: bitReader{in: bufio.NewReader(file)}, side: side, memory: memory}
	buffer := make([]byte, 1<<16)
	for d.err == nil {
		switch marker := d.nextMarker(); {
		case marker == 0xd9 && d.scans > 0: // end of image
			return d.image(), nil
		case marker >= 0xd0 && marker <= 0xd8: // these have no content
		default:
			length := int(d.rawByte())<<8 + int(d.rawByte()) - 2
			if length < 0 {
				return nil, errJPEG
			}
			if _, err := io.ReadFull(d.in, buffer[:length]); err != nil {
				return nil, err
			}
			if err := d.readSegment(marker, buffer[:length]); err != nil {
				return nil, err
			}
		}
	}
	return nil, d.err
}

func (d *reducedJPEG) readSegment(marker byte, data []byte) error {
	switch marker {
	case 0xc0, 0xc1, 0xc2:
		d.progressive = marker == 0xc2
		return d.readFrame(data)
	case 0xc4:
		return d.readHuffman(data)
	case 0xda:
		if d.scans++; d.scans > maxReducedScans {
			return fmt.Errorf("%w: it has more than %d scans", ErrTooLarge, maxReducedScans)
		}
		return d.readScan(data)
	case 0xdb:
		return d.readQuantization(data)
	case 0xdd:
		if len(data) != 2 {
			return errJPEG
		}
		d.restartInterval = int(binary.BigEndian.Uint16(data))
	}
	return nil
}

func (d *reducedJPEG) readQuantization(data []byte) error {
	for len(data) > 0 {
		width, id := 1+int(data[0]>>4), data[0]&15
		if width > 2 || id > 3 || len(data) <= 64*width {
			return errJPEG
		}
		for k := range 64 {
			if d.quantization[id][k] = uint16(data[1+k]); width == 2 {
				d.quantization[id][k] = binary.BigEndian.Uint16(data[1+2*k:])
			}
		}
		data = data[1+64*width:]
	}
	return nil
}

func (d *reducedJPEG) readFrame(data []byte) error {
	const gray, colored = 6 + 3, 6 + 3*3 // lengths
	if d.components != nil || len(data) != gray && len(data) != colored || data[0] != 8 {
		return errJPEG
	}
	d.size = image.Pt(int(binary.BigEndian.Uint16(data[3:])), int(binary.BigEndian.Uint16(data[1:])))
	for rest := data[6:]; len(rest) > 0; rest = rest[3:] {
		h, v := int(rest[1]>>4), int(rest[1]&15)
		if min(h, v, d.size.X, d.size.Y) < 1 || max(h, v) > 4 || rest[2] > 3 {
			return errJPEG
		}
		d.sampling = image.Pt(max(d.sampling.X, h), max(d.sampling.Y, v))
		d.components = append(d.components, component{id: rest[0], table: rest[2], sampling: image.Pt(h, v)})
	}
	d.units = image.Pt(divideUp(d.size.X, 8*d.sampling.X), divideUp(d.size.Y, 8*d.sampling.Y))
	return d.allocate()
}

func divideUp(a, b int) int { return (a + b - 1) / b }

// allocate chooses the scale: the lowest that gives the wanted size, or the highest that fits.
func (d *reducedJPEG) allocate() error {
	units := d.units.X * d.units.Y
	for d.n = min(8, divideUp(8*d.side, max(d.size.X, d.size.Y))); d.n > 0; d.n-- {
		unitBytes := d.sampling.X * d.sampling.Y * 4 * d.n * d.n // of the result
		for _, c := range d.components {
			unitBytes += c.sampling.X * c.sampling.Y * (2*d.n*d.n + 8)
		}
		if unitBytes <= d.memory/units {
			break
		}
	}
	if d.n == 0 {
		return ErrTooLarge
	}
	for i := range d.components {
		c := &d.components[i]
		blocks := units * c.sampling.X * c.sampling.Y
		c.stride, c.coefficients, c.nonzero = d.units.X*c.sampling.X, make([]int16, blocks*d.n*d.n), make([]uint64, blocks)
	}
	k := 0
	for diagonal := range 15 {
		for i := max(0, diagonal-7); i <= min(diagonal, 7); i++ {
			u, v := i, diagonal-i
			if diagonal%2 == 1 {
				u, v = v, u
			}
			if d.slots[k] = -1; max(u, v) < d.n {
				d.slots[k] = v*d.n + u
			}
			k++
		}
	}
	return nil
}

// transform replaces a component's coefficients with samples, by an inverse DCT of n points.
func (d *reducedJPEG) transform(c *component) {
	n := d.n
	var basis [8][8]float32 // by position and frequency
	for x := range n {
		basis[x][0] = math.Sqrt2 / 4
		for u := 1; u < n; u++ {
			basis[x][u] = float32(math.Cos(float64((2*x+1)*u)*math.Pi/float64(2*n)) / 2)
		}
	}
	var steps, rows [64]float32
	for k, slot := range d.slots {
		if slot >= 0 {
			steps[slot] = float32(d.quantization[c.table][k])
		}
	}
	for block := c.coefficients; len(block) > 0; block = block[n*n:] {
		for v := range n {
			for x := range n {
				var sum float32
				for u := range n {
					sum += float32(block[v*n+u]) * steps[v*n+u] * basis[x][u]
				}
				rows[v*n+x] = sum
			}
		}
		for y := range n {
			for x := range n {
				sum := float32(128.5)
				for v := range n {
					sum += rows[v*n+x] * basis[y][v]
				}
				block[y*n+x] = int16(min(max(sum, 0), 255))
			}
		}
	}
}

func (d *reducedJPEG) image() *image.RGBA {
	n := d.n
	img := image.NewRGBA(image.Rect(0, 0, divideUp(d.size.X*n, 8), divideUp(d.size.Y*n, 8)))
	columns := make([]int, img.Rect.Dx())
	for i := range d.components {
		c := &d.components[i]
		d.transform(c)
		for x := range columns {
			at := x * c.sampling.X / d.sampling.X
			columns[x] = at/n*n*n + at%n
		}
		for y := range img.Rect.Dy() {
			at := y * c.sampling.Y / d.sampling.Y
			row := c.coefficients[at/n*c.stride*n*n+at%n*n:]
			for x, column := range columns {
				img.Pix[y*img.Stride+4*x+i] = byte(row[column])
			}
		}
	}
	for p := img.Pix; len(p) > 0; p = p[4:] {
		if p[3] = 255; len(d.components) == 1 {
			p[1], p[2] = 128, 128
		}
		p[0], p[1], p[2] = color.YCbCrToRGB(p[0], p[1], p[2])
	}
	return img
}
