package mesh

import (
	"math"
	"sync"
	"time"
)

const (
	// lossWindows is how many intervals of qualityInterval the loss of a link is measured over.
	lossWindows = 6
	// probeSeriesGap is the pause that ends a series of a peer's probes.
	probeSeriesGap = 4 * watchInterval
)

// pathState is what the watcher of a link shares with the rest of the mesh.
type pathState struct {
	moves chan struct{} // asks the dialer to move the link into a tunnel, or out of it

	mu     sync.Mutex
	silent bool
	// probed is when the peer's last probe arrived over the link's path. unheard is that time if the
	// probe said that the peer hears nothing, and otherwise zero.
	probed, unheard time.Time
	firstProbed     time.Time // when the current series of probes began
	lastProbe       uint64    // the highest ID of the peer's probes over UDP
	changed         time.Time
	windows         []lossWindow // the newest last
	rate            float64      // bytes per second in both directions, during the last window
}

// A lossWindow describes a link during one qualityInterval.
type lossWindow struct {
	sent, lost uint64
	rtt        time.Duration // smoothed, at the window's end
}

func (s *pathState) requestMove() {
	select {
	case s.moves <- struct{}{}:
	default:
	}
}

// isNewProbe reports whether a probe over UDP is no replay, which must not move the link. Relayed
// probes do not count: they arrive over links, and overtake direct ones if the detour is faster.
func (s *pathState) isNewProbe(p pathMessage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	isNew := p.id > s.lastProbe
	s.lastProbe = max(s.lastProbe, p.id)
	return isNew
}

// noteProbe records a probe that has arrived over the link's path. It believes that the peer hears
// nothing only if an earlier echo has had time to arrive: after a pause of this node, all probes of
// that time come at once.
func (s *pathState) noteProbe(p pathMessage, rtt time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.probed) > probeSeriesGap {
		s.firstProbed = time.Now()
	}
	s.probed, s.unheard = time.Now(), time.Time{}
	if p.kind == pathSilent && time.Since(s.firstProbed) > rtt+watchInterval {
		s.unheard = s.probed
	}
}

// pathChanged gives a new relay time to prove itself.
func (s *pathState) pathChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changed, s.windows = time.Now(), nil
}

func (s *pathState) times() (probed, unheard, changed time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.probed, s.unheard, s.changed
}

func (s *pathState) isSilent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.silent
}

// setSilent reports whether the value has changed.
func (s *pathState) setSilent(silent bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	was := s.silent
	s.silent = silent
	return silent != was
}

func (s *pathState) addWindow(w lossWindow, rate float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.windows, s.rate = append(s.windows[max(0, len(s.windows)-lossWindows+1):], w), rate
}

func (s *pathState) recentRate() float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rate
}

// recentLoss returns the share of the packets that were lost within the windows.
func (s *pathState) recentLoss() float64 {
	q := s.quality()
	return float64(q.lost) / float64(max(q.sent, 1))
}

// pathQuality sums up a link's windows.
type pathQuality struct {
	windows, lossyWindows int
	sent, lost            uint64
	leastRTT              time.Duration
}

func (s *pathState) quality() (q pathQuality) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, w := range s.windows {
		q.windows, q.sent, q.lost = i+1, q.sent+w.sent, q.lost+w.lost
		if w.lost > 0 {
			q.lossyWindows++
		}
		if i == 0 || w.rtt < q.leastRTT {
			q.leastRTT = w.rtt
		}
	}
	return q
}

// certainLoss returns the share of lost packets less two standard deviations, so that chance does
// not move a link with little traffic.
func (q pathQuality) certainLoss() float64 {
	lost := float64(q.lost)
	return max(0, lost-2*math.Sqrt(lost)) / float64(max(q.sent, 1))
}
