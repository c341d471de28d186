package hook

import "time"

const (
	// maxRoomsAtOnce limits the concurrent requests to one webhook, and maxWidenedRequests those to all
	// webhooks of a node, beyond RoomsAtOnce for each.
	maxRoomsAtOnce, maxWidenedRequests = 512, 1024
	// latencySlack keeps the noise of a fast endpoint from counting as overload.
	latencySlack = 50 * time.Millisecond
)

// A window is the number of concurrent requests that an endpoint gets. It starts at RoomsAtOnce, and grows
// while rooms wait and the endpoint answers about as fast as it does with few requests.
type window struct {
	extra          int
	usual, current time.Duration // average latencies: with at most RoomsAtOnce requests, and overall
}

func (w *window) size() int { return RoomsAtOnce + w.extra }

func smooth(average, latency time.Duration) time.Duration {
	if average == 0 {
		return latency
	}
	return average + (latency-average)/8
}

// succeeded records a response, with the number of requests that were running when its request began.
func (w *window) succeeded(latency time.Duration, running int, roomsWait bool) {
	if w.current = smooth(w.current, latency); running <= RoomsAtOnce {
		w.usual = smooth(w.usual, latency)
	}
	switch {
	case w.current > 2*w.usual+latencySlack:
		w.extra = max(0, w.extra-1)
	case roomsWait && running >= w.size()/2:
		w.extra = min(w.extra+1, maxRoomsAtOnce-RoomsAtOnce)
	}
}

func (w *window) failed() { w.extra /= 2 }
