package mesh

import (
	"testing"
	"time"

	"github.com/quic-go/quic-go"
)

// A link is stalled only if packets go unanswered, not if it is idle or busy.
func TestStallDetection(t *testing.T) {
	began := time.Now()
	h := health{lastOK: began}
	for _, step := range []struct {
		at             time.Duration
		sent, received uint64
		mute           bool
	}{
		{1 * time.Second, 10, 10, false},
		{2 * time.Second, 10, 10, false},
		{5 * time.Second, 10, 10, false}, // idle for any length of time
		{6 * time.Second, 14, 10, false}, // a burst whose reply is in flight
		{7 * time.Second, 14, 14, false},
		{8 * time.Second, 18, 14, false},
		{9 * time.Second, 19, 14, false},
		{10 * time.Second, 20, 14, true},
		{11 * time.Second, 24, 14, false}, // reported again only after another timeout
		{13 * time.Second, 24, 14, true},
	} {
		if got := h.stalled(began.Add(step.at), quic.ConnectionStats{PacketsSent: step.sent, PacketsReceived: step.received}); got != step.mute {
			t.Errorf("after %v: stalled = %v", step.at, got)
		}
	}
}
