package mesh

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// defaultForwardRate is Config.ForwardRate's default, 100 Mbit/s.
	defaultForwardRate = 12_500_000
	// forwardBurst is for how long the rate may be saved up.
	forwardBurst = 250 * time.Millisecond
	// siteShare is the part of the rate that sites may use. They are not trusted to leave any.
	siteShare = 0.5
	// minUseWindow is the shortest time over which the use of the rate is measured.
	minUseWindow = qualityInterval / 2
)

// A forwardLimit bounds and counts the packets that a node forwards for others. It drops the excess,
// which slows the tunneled links down as congestion would.
type forwardLimit struct {
	all, sites     *rate.Limiter // nil if the node forwards nothing
	bytes, refused atomic.Uint64

	mu        sync.Mutex
	exceeded  time.Time // when all last refused a packet
	measured  time.Time // when use was last computed
	bytesThen uint64
	use       float64 // in bytes per second
}

func newForwardLimit(cfg Config) *forwardLimit {
	if cfg.NoForwarding {
		return new(forwardLimit)
	}
	perSecond := float64(cmp.Or(cfg.ForwardRate, defaultForwardRate))
	burst := max(int(perSecond*forwardBurst.Seconds()), 4*packetMax)
	return &forwardLimit{
		all:      rate.NewLimiter(rate.Limit(perSecond), burst),
		sites:    rate.NewLimiter(rate.Limit(siteShare*perSecond), int(siteShare*float64(burst))),
		measured: time.Now(),
	}
}

// admit reports whether a packet may be forwarded.
func (f *forwardLimit) admit(p packet, fromSite bool) bool {
	now, size := time.Now(), len(p.data)
	switch {
	case f.all == nil, fromSite && !f.sites.AllowN(now, size):
	case f.all.AllowN(now, size):
		f.bytes.Add(uint64(size))
		return true
	default:
		f.mu.Lock()
		f.exceeded = now
		f.mu.Unlock()
	}
	f.refused.Add(1)
	return false
}

// spare returns how many more bytes per second the node could forward. It is 0 if the limit was
// exceeded within qualityInterval, because senders that slow down at each drop never use all of it.
func (f *forwardLimit) spare() uint32 {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, bytes := time.Now(), f.bytes.Load()
	if window := now.Sub(f.measured); window >= minUseWindow {
		f.use, f.measured, f.bytesThen = float64(bytes-f.bytesThen)/window.Seconds(), now, bytes
	}
	if f.all == nil || now.Sub(f.exceeded) < qualityInterval {
		return 0
	}
	return uint32(min(max(0, float64(f.all.Limit())-f.use), unknownSpare))
}
