package textindex

import "math"

// Vector is the direction of an embedding, with one signed byte per dimension.
type Vector []byte

// NewVector scales an embedding so that its largest component is ±127, and rounds it.
func NewVector(embedding []float32) Vector {
	largest := 0.0
	for _, x := range embedding {
		largest = max(largest, math.Abs(float64(x)))
	}
	v := make(Vector, len(embedding))
	if largest > 0 && !math.IsInf(largest, 0) { // also false for NaN
		for i, x := range embedding {
			v[i] = byte(int8(math.Round(float64(x) / largest * math.MaxInt8)))
		}
	}
	return v
}

// Cosine returns the similarity of two vectors, from -1 to 1. It reports false
// if their dimensions differ or one of them is zero.
func (v Vector) Cosine(w Vector) (float64, bool) {
	if len(v) != len(w) {
		return 0, false
	}
	var dot, vv, ww int64
	for i := range v {
		x, y := int64(int8(v[i])), int64(int8(w[i]))
		dot, vv, ww = dot+x*y, vv+x*x, ww+y*y
	}
	if vv == 0 || ww == 0 {
		return 0, false
	}
	return float64(dot) / math.Sqrt(float64(vv)*float64(ww)), true
}
