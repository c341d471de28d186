package simnet

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"
)

// Noise is what happens to packets everywhere. Each part of them is 0 to 1.
type Noise struct {
	Loss    float64       // never arrive
	Bursts  Bursts        // and those that meet one
	Replay  float64       // arrive a second time, up to a second later
	Corrupt float64       // arrive with one bit turned over
	Jitter  time.Duration // arrive up to this later, so that they overtake each other
	// Most is the size in bytes, without the headers of UDP and IP, above which a packet
	// never arrives; 0 = none.
	Most int
}

// String says what there is, such as "loss 5 %, jitter 20ms".
func (n Noise) String() string {
	var all []string
	say := func(is bool, format string, args ...any) {
		if is {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	say(n.Loss > 0, "loss %.3g %%", 100*n.Loss)
	say(n.Bursts.Every > 0, "%v", n.Bursts)
	say(n.Replay > 0, "repeated %.3g %%", 100*n.Replay)
	say(n.Corrupt > 0, "corrupt %.3g %%", 100*n.Corrupt)
	say(n.Jitter > 0, "jitter %v", n.Jitter)
	say(n.Most > 0, "at most %d bytes", n.Most)
	if all == nil {
		return "quiet"
	}
	return strings.Join(all, ", ")
}

// Bursts lose all packets for a while, as the model of Gilbert and Elliott has it: how long
// one lasts, and how long there is none, is exponentially distributed. What is lost between
// them is the Loss of who has Bursts.
type Bursts struct {
	For   time.Duration // how long one lasts, on average
	Every time.Duration // from the start of one to that of the next, on average; 0 = never
}

// String says how long and how often.
func (b Bursts) String() string {
	if b.Every == 0 {
		return "no bursts"
	}
	return fmt.Sprintf("lost for %v each %v", b.For.Round(time.Millisecond), b.Every.Round(time.Millisecond))
}

// burst is what is known of bursts somewhere: whether there was one, and when.
type burst struct {
	lasted bool
	at     time.Time
}

// lasts reports whether there is one now. The longer ago it was looked, the less does what
// was there then say.
func (b *burst) lasts(all Bursts, now time.Time, chance *rand.Rand) bool {
	if all.Every == 0 {
		return false
	}
	share := float64(all.For) / float64(all.Every)
	likely := share
	if !b.at.IsZero() {
		still := math.Exp(-float64(now.Sub(b.at)) / (float64(all.For) * (1 - share)))
		likely *= 1 - still
		if b.lasted {
			likely += still
		}
	}
	b.lasted, b.at = chance.Float64() < likely, now
	return b.lasted
}
