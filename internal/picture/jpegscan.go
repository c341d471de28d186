package picture

import (
	"image"
	"math/bits"
	"slices"
)

// scan is one pass over the blocks of a JPEG.
type scan struct {
	*reducedJPEG
	members     []*component
	first, last int  // the band of coefficients, in zigzag order
	weight      int  // of the lowest bit that the scan codes
	refines     bool // it adds one bit to an earlier scan
	emptyBlocks int  // the rest of a run of blocks without new coefficients

	block   []int16 // the current one
	nonzero *uint64
}

func (d *reducedJPEG) readScan(header []byte) error {
	if len(header) < 6 || len(header) != 4+2*int(header[0]) || int(header[0]) > len(d.components) {
		return errJPEG
	}
	s := &scan{reducedJPEG: d, last: 63, weight: 1}
	for header = header[1:]; len(header) > 3; header = header[2:] {
		i := slices.IndexFunc(d.components, func(c component) bool { return c.id == header[0] })
		dc, ac := header[1]>>4, header[1]&15
		if i < 0 || max(dc, ac) > 3 {
			return errJPEG
		}
		c := &d.components[i]
		c.dc, c.ac, c.prediction = &d.huffman[0][dc], &d.huffman[1][ac], 0
		s.members = append(s.members, c)
	}
	if d.progressive {
		s.first, s.last, s.refines, s.weight = int(header[0]), int(header[1]), header[2]>>4 != 0, 1<<(header[2]&15)
	}
	if s.first > s.last || s.last > 63 || s.first > 0 && len(s.members) > 1 {
		return errJPEG
	}
	s.readUnits()
	return d.err
}

func (s *scan) readUnits() {
	units, alone := s.units, len(s.members) == 1
	if c := s.members[0]; alone { // a unit is then one block, and the padding is left out
		units = image.Pt(divideUp(s.size.X*c.sampling.X, 8*s.sampling.X), divideUp(s.size.Y*c.sampling.Y, 8*s.sampling.Y))
	}
	for i := 0; i < units.X*units.Y && s.err == nil; i++ {
		if s.restartInterval > 0 && i > 0 && i%s.restartInterval == 0 {
			s.restart(i/s.restartInterval - 1)
		}
		x, y := i%units.X, i/units.X
		for _, c := range s.members {
			blocks := c.sampling
			if alone {
				blocks = image.Pt(1, 1)
			}
			for v := range blocks.Y {
				for h := range blocks.X {
					s.readBlock(c, (y*blocks.Y+v)*c.stride+x*blocks.X+h)
				}
			}
		}
	}
}

func (s *scan) restart(number int) {
	if s.emptyBlocks = 0; s.nextMarker() != 0xd0+byte(number%8) {
		s.err = errJPEG
	}
	for _, c := range s.members {
		c.prediction = 0
	}
}

func (s *scan) readBlock(c *component, index int) {
	s.block, s.nonzero = c.coefficients[index*s.n*s.n:], &c.nonzero[index]
	switch {
	case s.first > 0:
	case s.refines:
		s.block[0] |= int16(s.unsigned(1) * s.weight)
	default:
		c.prediction += s.signed(s.symbol(c.dc) & 15)
		s.block[0] = int16(c.prediction * s.weight)
	}
	k := max(s.first, 1)
	for ; k <= s.last && s.emptyBlocks == 0; k++ {
		symbol := s.symbol(c.ac)
		zeros, size := symbol>>4, symbol&15
		if size == 0 && zeros < 15 {
			s.emptyBlocks = 1<<zeros + s.unsigned(zeros)
			break
		}
		value := s.signed(size)
		if k = s.skip(k, zeros); value != 0 && k <= s.last {
			if *s.nonzero |= 1 << k; s.slots[k] >= 0 {
				s.block[s.slots[k]] = int16(value * s.weight)
			}
		}
	}
	if s.emptyBlocks > 0 {
		s.emptyBlocks--
		for rest := *s.nonzero >> k << k & (2<<s.last - 1); s.refines && rest != 0; rest &= rest - 1 {
			s.refine(bits.TrailingZeros64(rest))
		}
	}
}

// skip passes a run of zeros from k on, and returns the position of the next new coefficient.
func (s *scan) skip(k, zeros int) int {
	if !s.refines {
		return k + zeros
	}
	for ; k <= s.last; k++ {
		if *s.nonzero>>k&1 != 0 {
			s.refine(k)
		} else if zeros--; zeros < 0 {
			break
		}
	}
	return k
}

// refine reads one more bit of a nonzero coefficient.
func (s *scan) refine(k int) {
	switch slot := s.slots[k]; {
	case s.unsigned(1) == 0, slot < 0:
	case s.block[slot] < 0:
		s.block[slot] -= int16(s.weight)
	default:
		s.block[slot] += int16(s.weight)
	}
}
