package mesh

import (
	"context"
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Raft traffic gets the full bandwidth, not a fair share, while events saturate the link.
func TestRaftPreemptsEvents(t *testing.T) {
	const size, others = 1 << 20, 8
	synctest.Test(t, func(t *testing.T) {
		n := newBottleneck(t)
		ctx, cancel := context.WithCancel(t.Context())
		s, err := n.a.Open(ctx, "b", StreamRaft)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		entries := func() time.Duration {
			message := make([]byte, size)
			binary.BigEndian.PutUint32(message, size)
			binary.BigEndian.PutUint64(message[4:], uint64(time.Now().UnixNano()))
			if _, err := s.Write(message); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second)
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.beats[len(n.beats)-1]
		}
		for range 5 { // let the congestion window grow
			entries()
		}
		alone := entries()
		var parts sync.WaitGroup
		for range others {
			parts.Go(func() { n.send(ctx, asEvents, snapshotSize) })
		}
		time.Sleep(2 * time.Second)
		beside := entries()
		t.Logf("%v alone, %v beside others", alone, beside)
		if beside > 2*alone+bottleneckRTT {
			t.Errorf("%v alone, %v beside others", alone, beside)
		}
		cancel()
		parts.Wait()
	})
}
