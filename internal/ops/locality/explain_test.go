package locality

import (
	"testing"
	"testing/synctest"
	"time"
)

// A room whose last check was recent does not move after its next event, however many follow.
func TestExplanationNamesTheNextCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, key := newSchedule(), groupRoom{group: 1}
		defer s.stop()
		expect := func(want string) {
			t.Helper()
			if got := describeCheck(s.nextCheck(key)); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		expect("after a new event")
		s.note(key, routine)
		<-s.due
		expect("now")
		s.finish(key, 5*time.Minute, false)
		expect("after a new event, but not before its next check in 5m0s")
		for range 114 {
			time.Sleep(time.Second)
			s.note(key, routine)
		}
		expect("at its next check, in 3m6s")
		began := time.Now()
		<-s.due
		if waited := time.Since(began); waited != 186*time.Second {
			t.Errorf("the check came after %v, not as explained", waited)
		}
	})
}
