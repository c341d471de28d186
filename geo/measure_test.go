package geo

import (
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// matrix is measured round trips, in ms; 0 = not measured.
type matrix [][]float64

// matrices loads the RTT matrices from $STARLING_DATA, or else returns the built-in table.
func matrices(tb testing.TB) map[string]matrix {
	dir := os.Getenv("STARLING_DATA")
	if dir == "" {
		t := Pops()
		m := newMatrix(len(t.places))
		for i := range m {
			for j := range m {
				m[i][j] = float64(t.rtt[i][j]+t.rtt[j][i]) / 2e6
			}
		}
		return map[string]matrix{"pops": m}
	}
	all := map[string]matrix{}
	rows := readRows(tb, dir, "net_pops_rtt_avg_ms.csv")[1:]
	m := newMatrix(len(rows))
	for i, r := range rows {
		for j := range m {
			m.add(i, j, number(tb, r[j+1]))
		}
	}
	all["pops"] = m
	rows = readRows(tb, dir, "net_planetlab490_median_ms.csv.gz")
	m = newMatrix(len(rows))
	for i, r := range rows {
		for j := range m {
			m.add(i, j, number(tb, r[j]))
		}
	}
	all["planetlab490"] = m
	rows = readRows(tb, dir, "net_wonder_rtt.csv.gz")[1:]
	index := map[string]int{}
	for _, r := range rows {
		for _, city := range r[:2] {
			if _, ok := index[city]; !ok {
				index[city] = len(index)
			}
		}
	}
	m = newMatrix(len(index))
	for _, r := range rows {
		if r[7] == "0" { // not faster than light
			m.add(index[r[0]], index[r[1]], number(tb, r[2]))
		}
	}
	all["wonder"] = m
	return all
}

func newMatrix(n int) matrix {
	m := make(matrix, n)
	for i := range m {
		m[i] = make([]float64, n)
	}
	return m
}

// add records a measurement in one direction. A pair gets the mean of both.
func (m matrix) add(i, j int, ms float64) {
	if i == j || ms <= 0 {
		return
	}
	if m[i][j] > 0 {
		ms = (m[i][j] + ms) / 2
	}
	m[i][j], m[j][i] = ms, ms
}

func (m matrix) rtt(i, j int) time.Duration {
	return time.Duration(m[i][j] * float64(time.Millisecond))
}

func readRows(tb testing.TB, dir, name string) [][]string {
	f, err := os.Open(filepath.Join(dir, "net", name))
	if err != nil {
		tb.Fatal(err)
	}
	defer f.Close()
	var in io.Reader = f
	if strings.HasSuffix(name, ".gz") {
		if in, err = gzip.NewReader(f); err != nil {
			tb.Fatal(err)
		}
	}
	rows, err := csv.NewReader(in).ReadAll()
	if err != nil {
		tb.Fatal(err)
	}
	return rows
}

func number(tb testing.TB, text string) float64 {
	x, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil {
		tb.Fatal(err)
	}
	return x
}

// quantileOf sorts values and returns the given quantile.
func quantileOf(values []float64, of float64) float64 {
	slices.Sort(values)
	return values[min(len(values)-1, int(of*float64(len(values))))]
}

// BenchmarkCoordinates reports the relative error over all pairs, after each node has measured a
// thousand random peers.
func BenchmarkCoordinates(b *testing.B) {
	for name, m := range matrices(b) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				at := converge(len(m), 1000, rand.New(rand.NewPCG(1, 1)), m.rtt)
				var wrong []float64
				for i := range m {
					for j := range i {
						if m[i][j] > 0 {
							wrong = append(wrong, math.Abs(float64(at[i].RTT(at[j]))/1e6-m[i][j])/m[i][j])
						}
					}
				}
				b.ReportMetric(quantileOf(wrong, 0.5), "median-error")
				b.ReportMetric(quantileOf(wrong, 0.95), "p95-error")
			}
		})
	}
}

// BenchmarkRoutes subscribes a fraction of all locations, each its own region, to rooms with three
// replicas chosen by Place. Detour relays get LastDuty, as in a cluster. Routes are compared with
// the shortest path from any replica, over any number of hops.
func BenchmarkRoutes(b *testing.B) {
	const homes = 40
	for name, m := range matrices(b) {
		short := m.shortest()
		for _, part := range []float64{1, 0.1} {
			b.Run(fmt.Sprintf("%s/followed-by-%.0f%%", name, 100*part), func(b *testing.B) {
				for b.Loop() {
					w, rng := routeStats{}, rand.New(rand.NewPCG(1, 2))
					for _, home := range rng.Perm(len(m))[:min(len(m), homes)] {
						m.subscribe(home, short, rng, part, &w)
					}
					b.ReportMetric(quantileOf(w.ratios, 0.5), "median-ratio")
					b.ReportMetric(quantileOf(w.ratios, 0.99), "p99-ratio")
					b.ReportMetric(quantileOf(w.direct, 0.99), "p99-ratio-straight")
					b.ReportMetric(float64(w.copies)/float64(w.followed), "copies/optimum")
					b.ReportMetric(100*float64(w.faster)/float64(w.followed), "%faster-by-detour")
				}
			})
		}
	}
}

// shortest returns the all-pairs shortest paths (Floyd-Warshall).
func (m matrix) shortest() matrix {
	s := newMatrix(len(m))
	for i := range m {
		for j := range m {
			if s[i][j] = m[i][j]; m[i][j] == 0 && i != j {
				s[i][j] = math.Inf(1)
			}
		}
	}
	for k := range s {
		for i := range s {
			for j := range s {
				s[i][j] = min(s[i][j], s[i][k]+s[k][j])
			}
		}
	}
	return s
}

// routeStats accumulates the results of BenchmarkRoutes.
type routeStats struct {
	ratios, direct           []float64
	followed, copies, faster int // subscribing regions, cross-region copies, faster detours
}

// place returns the region name for a matrix index.
func place(i int) string { return fmt.Sprintf("p%03d", i) }

func placeOf(region string) int {
	i, _ := strconv.Atoi(region[1:])
	return i
}

func (m matrix) RTT(a, b string) (time.Duration, bool) {
	d := m.rtt(placeOf(a), placeOf(b))
	return d, d > 0 || a == b
}

// subscribe subscribes a fraction of all locations to a room, and iterates until the routes are
// stable.
func (m matrix) subscribe(home int, short matrix, rng *rand.Rand, part float64, w *routeStats) {
	var nodes []NodeState
	var all []Site
	for i := range m {
		s := Site{place(i), place(i)}
		all = append(all, s)
		nodes = append(nodes, NodeState{Site: s, State: Alive})
	}
	var replicas []Site
	for _, v := range Place(Policy{Home: place(home), Survive: SurviveRegion, Key: place(home)}, nodes, Config{}, m).Voters {
		replicas = append(replicas, Site{v, v})
	}
	links := func(a, b Site) Link {
		d, by := Know(m.rtt(placeOf(a.Region), placeOf(b.Region)), 0, 0)
		return Link{RTT: d, By: by}
	}
	follows := map[int]Decision{}
	duty := map[int]Duty{}
	var todo []int
	for i := range all {
		if rng.Float64() < part {
			duty[i], todo = NoDuty, append(todo, i)
		}
	}
	followers := slices.Clone(todo)
	for len(todo) > 0 {
		i := todo[0]
		todo = todo[1:]
		d := NextRelay(Hop{Self: all[i], Room: place(home), Replicas: replicas, Alive: all, Duty: duty[i], Links: links}, Decision{}, time.Time{})
		follows[i] = d
		if d.Role != Detour {
			continue
		}
		if to := placeOf(d.To.Region); duty[to] < LastDuty {
			duty[to], todo = LastDuty, append(todo, to)
		}
	}
	for i, d := range follows {
		if d.Role != NoRole {
			w.copies++
		}
		if !slices.Contains(followers, i) || d.Role == NoRole {
			continue
		}
		bound, direct, took := math.Inf(1), math.Inf(1), float64(d.RTT)/1e6
		for _, r := range replicas {
			bound = min(bound, short[i][placeOf(r.Region)])
			if x := m[i][placeOf(r.Region)]; x > 0 {
				direct = min(direct, x)
			}
		}
		w.followed++
		w.ratios = append(w.ratios, took/bound)
		if !math.IsInf(direct, 1) {
			w.direct = append(w.direct, direct/bound)
			if took < direct {
				w.faster++
			}
		}
	}
}
