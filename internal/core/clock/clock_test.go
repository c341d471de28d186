package clock

import (
	"errors"
	"testing"
	"time"
)

const day = 24 * time.Hour

var start = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// machine has a system clock that is ahead of the true time now.
type machine struct {
	now   time.Time
	ahead time.Duration
}

func (m *machine) read() (system, monotonic time.Time) { return m.now.Add(m.ahead), m.now }

func TestDecide(t *testing.T) {
	gap := Vote{Ahead: 8 * day, Doubt: LongGap}
	for _, c := range []struct {
		name      string
		jump      time.Duration
		restart   bool
		votes     []Vote
		confirmed bool
		moves     time.Duration
	}{
		{"a night off", 12 * time.Hour, true, nil, true, 12 * time.Hour},
		{"a week off", 8 * day, true, nil, false, 0},
		{"a reset", -9000 * day, true, nil, false, 0},
		{"one good peer", 8 * day, true, []Vote{{}}, true, 0},
		{"a peer confirms the week", 8 * day, true, []Vote{{Ahead: 8 * day}}, true, 8 * day},
		{"all were off", 8 * day, true, []Vote{gap}, true, 8 * day},
		{"a running node outranks two that start", 8 * day, true, []Vote{gap, {}}, true, 0},
		{"gaps that differ", 9 * day, true, []Vote{gap}, false, 0},
		{"a jump is no downtime", 8 * day, false, []Vote{gap}, false, 0},
		{"a small jump loses a tie", time.Hour, false, []Vote{{}}, true, 0},
		{"a small gap is outvoted", time.Hour, true, []Vote{{Ahead: -time.Hour}, {Ahead: -time.Hour}}, true, 0},
		{"one peer moves no good clock", 0, false, []Vote{{Ahead: 8 * day}}, true, 0},
		{"the uplink outranks the site", 0, false, []Vote{{}, {Ahead: day, Uplink: true}}, true, day},
		{"two gaps outrank a clock that just started", 8 * day, true, []Vote{gap, {Doubt: Unchecked}}, true, 8 * day},
		{"a resumed clock yields to two gaps", 0, true, []Vote{gap, gap}, true, 8 * day},
		{"one uplink moves no site far", 0, false, []Vote{{Ahead: 8 * day, Uplink: true}}, false, 0},
		{"two uplinks do", 0, false, []Vote{{Ahead: 8 * day, Uplink: true}, {Ahead: 8 * day, Uplink: true}}, true, 8 * day},
		{"one uplink sets a reset clock", -9000 * day, true, []Vote{{Ahead: 8 * day, Uplink: true}}, true, 8 * day},
		{"an unknown doubt", 8 * day, true, []Vote{{Doubt: "new"}}, false, 0},
	} {
		m := &machine{now: start}
		s := New(m.read)
		stored, _ := s.Encode()
		if m.ahead = c.jump; c.restart {
			s = New(m.read)
			if err := s.Restore(stored, start); err != nil {
				t.Fatal(err)
			}
		}
		if c.jump != 0 && (s.Cutoff(0).Unix() != 0 || s.Earliest().Unix() != 0 || s.Latest().Before(start.Add(max(0, c.jump)))) {
			t.Errorf("%s: before the vote, the cutoff is %v, and credentials are checked at %v", c.name, s.Cutoff(0), s.Latest())
		}
		s.Decide(s.Status(), c.votes)
		if now, confirmed := s.Confirmed(); confirmed != c.confirmed || now.Sub(start) != c.moves {
			t.Errorf("%s: the time moves by %v, confirmed: %v", c.name, now.Sub(start), confirmed)
		}
	}
}

func TestCutoffAfterManyCorrections(t *testing.T) {
	m := &machine{now: start}
	s := New(m.read)
	stamps := map[time.Time]time.Time{} // by true time
	for range 3 * maxLags {
		m.now = m.now.Add(time.Hour)
		stamps[m.now.Add(m.ahead+3*day)] = s.Stamp()
		m.ahead += 3 * day
		s.ConfirmSystem()
	}
	for at, stamp := range stamps {
		age := s.Now().Sub(at)
		if cutoff := s.Cutoff(age + time.Second); stamp.Before(cutoff) {
			t.Errorf("the event of %v with the stamp %v expires early, at the cutoff %v", at, stamp, cutoff)
		}
	}
	if len(s.lags) != maxLags || !s.Cutoff(0).Equal(s.Now()) {
		t.Errorf("%d lags, and the cutoff %v at %v", len(s.lags), s.Cutoff(0), s.Now())
	}
}

func TestRestoreBadState(t *testing.T) {
	s := New((&machine{now: time.Unix(600, 0)}).read)
	for _, data := range []string{"", "{", "{}"} {
		if err := s.Restore([]byte(data), start); !errors.Is(err, ErrDamaged) || !s.Now().Equal(start) || !s.Status().Doubtful() {
			t.Errorf("%q: %v, %+v", data, err, s.Status())
		}
	}
	if err := s.Restore([]byte(`{"v":2}`), start); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("a newer format: %v", err)
	}
}

// boot starts a node with the state of previous, which may be nil.
func (m *machine) boot(t *testing.T, previous *Source, ahead time.Duration) *Source {
	var stored []byte
	if previous != nil {
		stored, _ = previous.Encode()
	}
	m.ahead = ahead
	s := New(m.read)
	if err := s.Restore(stored, start.Add(-100*day)); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOutvotedClock(t *testing.T) {
	gap := Vote{Ahead: 8 * day, Doubt: LongGap}
	for name, c := range map[string]struct {
		first     Vote
		then      []Vote
		confirmed bool
		moves     time.Duration
	}{
		"a third node starts":       {Vote{Doubt: Unchecked}, []Vote{{Doubt: Unchecked}, gap}, true, 8 * day},
		"the winner is corrected":   {Vote{}, []Vote{{Ahead: 8 * day, Doubt: Suspect}}, false, 0},
		"the winner is down":        {Vote{}, nil, true, 0},
		"only a wrong peer is left": {Vote{}, []Vote{gap}, false, 0},
		"the uplink is cut":         {Vote{Doubt: Unchecked, Uplink: true}, []Vote{gap}, true, 0},
	} {
		m := &machine{now: start}
		s := m.boot(t, New(m.read), 8*day)
		s.Decide(s.Status(), []Vote{c.first})
		s.Decide(s.Status(), c.then)
		if now, confirmed := s.Confirmed(); confirmed != c.confirmed || now.Sub(start) != c.moves {
			t.Errorf("%s: the time moves by %v, confirmed: %v", name, now.Sub(start), confirmed)
		}
	}
}

func TestFirstTimeYieldsToACorrection(t *testing.T) {
	for _, c := range []struct {
		after, to time.Duration
		votes     []Vote
		yields    bool
	}{{time.Hour, 0, nil, true}, {2 * day, 0, nil, false}, {time.Hour, -200 * day, nil, false}, {time.Hour, 0, []Vote{{}}, false}} {
		m := &machine{now: start}
		s := m.boot(t, nil, 25*day)
		s.Decide(s.Status(), c.votes)
		m.now = m.now.Add(c.after)
		for _, s := range []*Source{s, m.boot(t, s, c.to)} {
			if s.Decide(s.Status(), nil); s.Status().Confirmed != c.yields || s.Latest().Equal(m.now) != c.yields {
				t.Errorf("%+v: %+v", c, s.Status())
			}
		}
	}
}

func TestSuspendIsNoJump(t *testing.T) {
	m := &machine{now: start}
	s := New(m.read)
	s.slept, s.suspended = 0, func() time.Duration { return 3 * day }
	for _, want := range []bool{true, false} { // the second step is a jump
		m.ahead += 3 * day
		if now, confirmed := s.Confirmed(); confirmed != want || now.Sub(start) != 3*day {
			t.Errorf("%v ahead: %+v", m.ahead, s.Status())
		}
	}
}
