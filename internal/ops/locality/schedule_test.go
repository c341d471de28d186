package locality

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestJoinsBringACheckForward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, key := newSchedule(), groupRoom{group: 1}
		defer s.stop()
		expectCheck := func(after string, start time.Time, want time.Duration) {
			t.Helper()
			<-s.due
			if got := time.Since(start); got != want {
				t.Errorf("the check after %s came in %v, want %v", after, got, want)
			}
			s.finish(key, time.Second, false)
		}
		s.note(key, earlyMember)
		expectCheck("a first join", time.Now(), firstCheckDelay)

		s.note(key, routine)
		expectCheck("a message", time.Now(), time.Second)

		start := time.Now()
		s.note(key, routine)
		for range 4 {
			s.note(key, earlyMember)
			time.Sleep(firstCheckDelay / 5)
		}
		expectCheck("a series of joins", start, firstCheckDelay)
	})
}
