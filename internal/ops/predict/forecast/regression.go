package forecast

import "math"

const (
	halfLifeDays = 28
	// refitEvery is the number of samples between two solutions.
	refitEvery = 12
	// shrinkage is the ridge penalty, as a number of samples that suggest coefficients of zero.
	shrinkage = 2
)

// A regression is an online, weighted ridge regression that forgets old samples.
type regression struct {
	keep    float64   // the weight that remains after one more sample
	xx      []float64 // the lower triangle of X'X, row by row
	xy      []float64
	weight  float64
	samples int
	coef    []float64
}

func newRegression(features int, perDay int64) regression {
	return regression{
		keep: math.Exp2(-1 / float64(halfLifeDays*perDay)),
		xx:   make([]float64, features*(features+1)/2),
		xy:   make([]float64, features),
		coef: make([]float64, features),
	}
}

func (r *regression) predict(x []float64) float64 {
	var y float64
	for i, c := range r.coef {
		y += c * x[i]
	}
	return y
}

func (r *regression) add(x []float64, y, weight float64) {
	row := r.xx
	for i, xi := range x {
		wx := weight * xi
		for j, xj := range x[:i+1] {
			row[j] = r.keep*row[j] + wx*xj
		}
		row = row[i+1:]
		r.xy[i] = r.keep*r.xy[i] + wx*y
	}
	r.weight = r.keep*r.weight + weight
	if r.samples++; r.samples%refitEvery == 0 {
		r.solve()
	}
}

// solve finds the coefficients by Cholesky decomposition. The penalty is relative to the mean
// square of the features, so the result does not depend on the unit of the series. If there is no
// solution, as for a constant series, the coefficients stay.
func (r *regression) solve() {
	n := len(r.coef)
	var trace float64
	for i := range n {
		trace += r.xx[i*(i+1)/2+i]
	}
	penalty := shrinkage * trace / float64(n) / r.weight
	var l [ridgeFeatures][ridgeFeatures]float64
	var z [ridgeFeatures]float64
	for i := range n {
		for j := 0; j <= i; j++ {
			sum := r.xx[i*(i+1)/2+j]
			for k := range j {
				sum -= l[i][k] * l[j][k]
			}
			if j < i {
				l[i][j] = sum / l[j][j]
			} else {
				l[i][i] = math.Sqrt(sum + penalty)
			}
		}
		sum := r.xy[i]
		for k := range i {
			sum -= l[i][k] * z[k]
		}
		z[i] = sum / l[i][i]
	}
	for i := n - 1; i >= 0; i-- {
		for k := i + 1; k < n; k++ {
			z[i] -= l[k][i] * z[k]
		}
		if z[i] /= l[i][i]; !finite(z[i]) {
			return
		}
	}
	copy(r.coef, z[:n])
}
