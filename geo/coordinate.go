package geo

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/serf/coordinate"
)

const (
	// coordinateVersion is the version of the Coordinate encoding. Appending a field needs no new
	// version, because readers ignore trailing bytes.
	coordinateVersion = 1
	// coordinateBytes is the length of an encoded coordinate: the version, eight
	// dimensions, height, adjustment and error.
	coordinateBytes = 1 + 4*(dimensions+3)
	dimensions      = 8
	// maxComponent bounds each component of a coordinate, in seconds. No path on Earth is that
	// slow, and a larger value would distort other nodes' coordinates.
	maxComponent = 2.0
	// maxStartOffset bounds a node's initial distance from the origin, in seconds. Nodes start at
	// distinct points, because serf uses randomness when two coordinates coincide.
	maxStartOffset = 0.001
)

// ErrCoordinate reports a malformed or out-of-range coordinate or round-trip sample.
var ErrCoordinate = errors.New("geo: invalid coordinate")

// Coordinate is a node's Vivaldi network coordinate (Dabek et al., SIGCOMM 2004; with height and
// adjustment as in serf). The distance between two coordinates estimates the round-trip time
// between their nodes without measuring it. The zero value means unknown.
type Coordinate struct {
	vec                       [dimensions]float64 // in seconds, like height and adjustment
	height, adjustment, error float64
}

// Known reports whether c holds a position, as opposed to being the zero value.
func (c Coordinate) Known() bool { return c.height > 0 }

// Error returns the expected relative error of round-trip times estimated from c. It ranges from 0
// to 1.5, and is 1.5 before the first measurement.
func (c Coordinate) Error() float64 { return c.error }

// RTT estimates the round-trip time to another node. It returns 0 if either coordinate is unknown.
func (c Coordinate) RTT(to Coordinate) time.Duration {
	if !c.Known() || !to.Known() {
		return 0
	}
	return c.serf().DistanceTo(to.serf())
}

func (c Coordinate) serf() *coordinate.Coordinate {
	return &coordinate.Coordinate{Vec: c.vec[:], Height: c.height, Adjustment: c.adjustment, Error: c.error}
}

func fromSerf(s *coordinate.Coordinate) Coordinate {
	return Coordinate{vec: [dimensions]float64(s.Vec), height: s.Height, adjustment: s.Adjustment, error: s.Error}
}

// parts returns the components of c in encoding order.
func (c *Coordinate) parts() (all [dimensions + 3]*float64) {
	for i := range c.vec {
		all[i] = &c.vec[i]
	}
	all[dimensions], all[dimensions+1], all[dimensions+2] = &c.height, &c.adjustment, &c.error
	return all
}

// Encode returns the 45-byte binary encoding of c.
func (c Coordinate) Encode() []byte {
	b := make([]byte, 1, coordinateBytes)
	b[0] = coordinateVersion
	for _, part := range c.parts() {
		b = binary.BigEndian.AppendUint32(b, math.Float32bits(float32(*part)))
	}
	return b
}

// DecodeCoordinate parses the output of [Coordinate.Encode]. It returns ErrCoordinate if b is
// malformed, encodes a coordinate without measurements or has a component out of range.
func DecodeCoordinate(b []byte) (Coordinate, error) {
	if len(b) < coordinateBytes || b[0] != coordinateVersion {
		return Coordinate{}, fmt.Errorf("%w: wrong length (%d bytes) or wrong version (expected %d)", ErrCoordinate, len(b), coordinateVersion)
	}
	var c Coordinate
	for i, part := range c.parts() {
		*part = float64(math.Float32frombits(binary.BigEndian.Uint32(b[1+4*i:])))
		if !(math.Abs(*part) <= maxComponent) { // also rejects NaN
			return Coordinate{}, fmt.Errorf("%w: a component is %v", ErrCoordinate, *part)
		}
	}
	if c.height <= 0 || c.error < 0 {
		return Coordinate{}, fmt.Errorf("%w: the height %v or the error estimate %v is out of range", ErrCoordinate, c.height, c.error)
	}
	return c, nil
}

// Locator computes one node's Coordinate incrementally from round-trip samples.
type Locator struct{ client *coordinate.Client }

// NewLocator returns the locator of a node that has measured nothing yet.
func NewLocator(node string) *Locator {
	client, err := coordinate.NewClient(coordinate.DefaultConfig())
	if err != nil {
		panic("geo: " + err.Error()) // only for a configuration without dimensions
	}
	start := client.GetCoordinate()
	sum := sha256.Sum256([]byte(node))
	for i := range start.Vec {
		start.Vec[i] = maxStartOffset * (float64(binary.BigEndian.Uint32(sum[4*i:]))/math.MaxUint32 - 0.5)
	}
	if err := client.SetCoordinate(start); err != nil {
		panic("geo: " + err.Error()) // only if the dimensions differ
	}
	return &Locator{client}
}

// Measured records a round-trip sample to a peer whose coordinate is at, and returns this node's
// updated coordinate. If at is unknown, or rtt is not positive or exceeds 2 s, it changes nothing
// and returns ErrCoordinate.
func (l *Locator) Measured(peer string, at Coordinate, rtt time.Duration) (Coordinate, error) {
	if !at.Known() || rtt <= 0 || rtt.Seconds() > maxComponent {
		return l.Coordinate(), fmt.Errorf("%w: %s measured at %v", ErrCoordinate, peer, rtt)
	}
	now, err := l.client.Update(peer, at.serf(), rtt)
	if err != nil {
		return l.Coordinate(), fmt.Errorf("%w: %w", ErrCoordinate, err)
	}
	return fromSerf(now), nil
}

// Forget discards the stored samples (the last three) of a peer that has left.
func (l *Locator) Forget(peer string) { l.client.ForgetNode(peer) }

// Coordinate returns the node's current coordinate.
func (l *Locator) Coordinate() Coordinate { return fromSerf(l.client.GetCoordinate()) }
