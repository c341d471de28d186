package relay

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// visibility is a node whose inboxes and presence checks a test controls.
type visibility struct {
	t   *testing.T
	x   *Signals
	hub *Hub

	mu      sync.Mutex
	seen    *wire.Seen      // of every user
	results map[string]bool // of MaySee
	delay   time.Duration   // of MaySee
	calls   int
	running int
	most    int // the highest value of running
}

func newVisibility(t *testing.T, seen *wire.Seen, results map[string]bool) *visibility {
	v := &visibility{t: t, seen: seen, results: results}
	_, v.hub = newStore()
	v.x = NewSignals(SignalsConfig{
		Self: "fra", Parent: func(Subject) string { return "" }, MaySee: v.maySee,
		Seen: func(Subject, bool, int64) (*wire.Seen, error) {
			v.mu.Lock()
			defer v.mu.Unlock()
			return v.seen, nil
		},
	})
	go v.x.Run(t.Context())
	t.Cleanup(func() {
		if err := v.x.Check(); err != nil {
			t.Error(err)
		}
		v.hub.Close()
	})
	return v
}

func (v *visibility) maySee(Subject, *wire.Seen, []string) map[string]bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	results, delay := v.results, v.delay
	v.calls++
	v.running++
	v.most = max(v.most, v.running)
	v.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-v.t.Context().Done():
	}
	v.mu.Lock()
	v.running--
	return results
}

// set changes the results of checks and, unless seen is nil, alice's inbox.
func (v *visibility) set(seen *wire.Seen, results map[string]bool, delay time.Duration) {
	v.mu.Lock()
	v.results, v.delay = results, delay
	if seen != nil {
		v.seen = seen
	}
	v.mu.Unlock()
	v.x.Look(Subject{App: "demo", User: "alice"})
}

func (v *visibility) counts() (calls, limit int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.calls, v.most
}

// aliceIs changes the state of alice's only session.
func (v *visibility) aliceIs(state, before wire.State) {
	v.x.setUserState(Subject{App: "demo", User: "alice"}, state, before)
}

// watching records the states that a session receives.
type watching struct {
	t    *testing.T
	user string

	mu     sync.Mutex
	states []string
	times  []time.Time
}

func (v *visibility) watch(user string, users ...string) *watching {
	p := start(v.t, SessionConfig{Peer: Peer{App: "demo", User: user, ActAs: user == "backend"}, Hub: v.hub, Backend: new(backend), Signals: v.x})
	w := &watching{t: v.t, user: user}
	go func() {
		for {
			f, err := p.r.Frame()
			if err != nil {
				return
			}
			w.mu.Lock()
			for _, s := range f.GetSignals().GetStates() {
				w.states = append(w.states, fmt.Sprintf("%v seen=%t profile=%d", s.State, s.LastSeenMs != 0, s.ProfileVersion))
				w.times = append(w.times, time.Now())
			}
			w.mu.Unlock()
		}
	}()
	p.send(&wire.Frame{Id: 5, Body: &wire.Frame_Presence{Presence: &wire.Presence{Watch: users}}})
	return w
}

// got checks the states since the last call, and returns when they arrived.
func (w *watching) got(want ...string) []time.Time {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Equal(w.states, want) {
		w.t.Errorf("%s received %q, want %q", w.user, w.states, want)
	}
	times := w.times
	w.states, w.times = nil, nil
	return times
}

// advance lets virtual time pass.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

const (
	showsOnline  = "STATE_ONLINE seen=false profile=0"
	showsAway    = "STATE_AWAY seen=false profile=0"
	showsOffline = "STATE_OFFLINE seen=true profile=0"
	showsNothing = "STATE_OFFLINE seen=false profile=0"
)

func TestDeniedWatcherSeesAHiddenUser(t *testing.T) {
	for name, seen := range map[string]*wire.Seen{"hidden": {Hidden: true}, "blocked": {BlocksVersion: 3}, "rooms": {RoomsOnly: true}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVisibility(t, seen, map[string]bool{"bob": false, "carol": true})
				began := time.Now()
				v.aliceIs(wire.State_STATE_ONLINE, 0)
				bob := v.watch("bob", "alice")
				others := []*watching{v.watch("carol", "alice"), v.watch("backend", "alice"), v.watch("alice", "alice")}
				advance(5 * time.Second)
				v.aliceIs(wire.State_STATE_AWAY, wire.State_STATE_ONLINE)
				advance(5 * time.Second)
				v.aliceIs(0, wire.State_STATE_AWAY)
				advance(2 * time.Minute)
				if at := bob.got(showsNothing); len(at) > 0 && at[0].Sub(began) < offlineGracePeriod {
					t.Errorf("bob's state came after %v, which is earlier than for an offline user", at[0].Sub(began))
				}
				for _, w := range others {
					if seen.Hidden {
						w.got(showsNothing)
					} else {
						w.got(showsOnline, showsAway, showsOffline)
					}
				}
			})
		})
	}
}

func TestWatchersAreCheckedAgainAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVisibility(t, &wire.Seen{}, nil)
		v.aliceIs(wire.State_STATE_ONLINE, 0)
		bob, carol := v.watch("bob", "alice"), v.watch("carol", "alice")
		advance(3 * time.Second)
		bob.got(showsOnline)
		carol.got(showsOnline)
		if calls, _ := v.counts(); calls != 0 {
			t.Errorf("%d checks for a user without restrictions", calls)
		}

		// Nothing is sent while the check runs, and carol never sees alice go offline.
		v.set(&wire.Seen{BlocksVersion: 4}, map[string]bool{"bob": false, "carol": true}, 2*time.Second)
		advance(time.Second)
		v.aliceIs(wire.State_STATE_AWAY, wire.State_STATE_ONLINE)
		advance(2 * time.Minute)
		bob.got(showsNothing)
		carol.got(showsAway)
		if calls, _ := v.counts(); calls != 1 {
			t.Errorf("%d checks for one change", calls)
		}

		// A result that a newer block list has overtaken is discarded.
		v.set(&wire.Seen{BlocksVersion: 5}, map[string]bool{"bob": true, "carol": true}, 3*time.Second)
		advance(time.Second)
		v.set(&wire.Seen{BlocksVersion: 6}, map[string]bool{"bob": false, "carol": true}, time.Second)
		advance(10 * time.Second)
		bob.got()
		carol.got()

		v.set(&wire.Seen{RoomsOnly: true}, map[string]bool{"bob": true, "carol": false}, 0)
		advance(2 * time.Second)
		bob.got(showsAway)
		carol.got(showsNothing)
		v.set(nil, map[string]bool{"bob": false, "carol": true}, 0) // membership changes without notice
		advance(recheckInterval + userLease.renew)
		bob.got(showsNothing)
		carol.got(showsAway)
		v.set(&wire.Seen{}, nil, 0)
		advance(2 * time.Second)
		bob.got(showsAway)
		carol.got()
	})
}

func TestFailedCheckShowsNothingAndIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVisibility(t, &wire.Seen{BlocksVersion: 1}, nil)
		v.aliceIs(wire.State_STATE_ONLINE, 0)
		bob := v.watch("bob", "alice")
		advance(10 * time.Second)
		bob.got(showsNothing)
		v.set(nil, map[string]bool{"bob": true}, 0)
		advance(checkRetryDelay + 2*renewalDelay)
		bob.got(showsOnline)
	})
}

func TestProfileVersionReachesEveryWatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		results := map[string]bool{"bob": false, "carol": true}
		v := newVisibility(t, &wire.Seen{BlocksVersion: 1, ProfileVersion: 2}, results)
		v.aliceIs(wire.State_STATE_ONLINE, 0)
		bob, carol := v.watch("bob", "alice"), v.watch("carol", "alice")
		advance(4 * time.Second)
		bob.got("STATE_OFFLINE seen=false profile=2")
		carol.got("STATE_ONLINE seen=false profile=2")
		v.set(&wire.Seen{BlocksVersion: 1, ProfileVersion: 7}, results, 0)
		advance(time.Second)
		bob.got("STATE_OFFLINE seen=false profile=7")
		carol.got("STATE_ONLINE seen=false profile=7")
		v.set(&wire.Seen{Hidden: true, BlocksVersion: 1, ProfileVersion: 7}, results, 0)
		advance(2 * time.Second)
		bob.got()
		carol.got("STATE_OFFLINE seen=false profile=7")
		v.set(&wire.Seen{Hidden: true, BlocksVersion: 1, ProfileVersion: 9}, results, 0)
		advance(time.Second)
		bob.got("STATE_OFFLINE seen=false profile=9")
		carol.got("STATE_OFFLINE seen=false profile=9")
	})
}

func TestConcurrentChecksAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVisibility(t, nil, nil)
		v.set(&wire.Seen{BlocksVersion: 1}, map[string]bool{"bob": true}, time.Second)
		const sessions, each = 3, 100
		for i := range sessions {
			var users []string
			for j := range each {
				users = append(users, fmt.Sprint("user-", i, "-", j))
			}
			v.watch("bob", users...)
		}
		advance(5 * time.Second)
		if calls, limit := v.counts(); calls != sessions*each || limit != maxConcurrentChecks {
			t.Errorf("%d checks, at most %d at once; want %d and %d", calls, limit, sessions*each, maxConcurrentChecks)
		}
	})
}
