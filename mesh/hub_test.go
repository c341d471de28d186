package mesh

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestSiteCannotUseUpStreamsOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 3)
		greedy, _, other := w.online(0), w.online(1), w.online(2)
		greedy.Reach("s1")
		other.Reach("s1")
		answered := func(s *Stream) bool {
			_, _ = s.Write([]byte("hello"))
			_ = s.SetReadDeadline(time.Now().Add(time.Second))
			_, err := io.ReadFull(s, make([]byte, 5))
			return err == nil
		}
		first := greedy.open("s1", StreamRelay)
		last := first
		for n := 1; answered(last); n++ {
			if n > maxVisitStreams {
				t.Fatalf("the hub passes on %d streams", n)
			}
			last = greedy.open("s1", StreamRelay)
		}
		other.checkEcho("s1", time.Second)
		greedy.checkEcho("a", time.Second)
		first.reset(resetNoRoute)
		if !answered(last) {
			t.Error("a waiting stream did not take the place of a closed one")
		}
	})
}
