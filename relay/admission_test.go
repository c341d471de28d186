package relay

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fifoAdmission is an Admission whose sends complete in arrival order.
type fifoAdmission struct {
	*Admission
	waiting []string // the apps
}

// send sends n messages of an app, and returns how many are admitted.
func (a *fifoAdmission) send(t *testing.T, app string, n int) (in int) {
	t.Helper()
	for range n {
		switch err := a.admit(room.ID{App: app, Room: "r"}, "u", time.Now()); {
		case err == nil:
			in++
			a.waiting = append(a.waiting, app)
		case wire.Code(err) != wire.CodeOverloaded || wire.AsError(err).RetryAfterMs == 0:
			t.Fatal(err)
		default:
			a.refuse(err)
		}
	}
	return in
}

// answer answers the n oldest sends.
func (a *fifoAdmission) answer(n int) {
	for _, app := range a.waiting[:n] {
		a.complete(app, time.Now(), nil)
	}
	a.waiting = a.waiting[n:]
}

// Each step either sends for an app and expects n admissions, or completes n sends.
func TestAppsHaveShares(t *testing.T) {
	type step struct {
		app      string
		sends, n int // with no app: n are answered
	}
	for _, test := range []struct {
		name  string
		steps []step
	}{
		{"one alone leaves a quarter", []step{{"a", 200, 75}, {"", 0, 30}, {"a", 200, 30}}},
		{"below half no app is limited", []step{{"a", 40, 40}, {"b", 11, 11}, {"a", 1, 0}}},
		{"later apps have capacity", []step{{"a", 200, 75}, {"b", 10, 10}, {"c", 10, 10}, {"d", 10, 5}}},
		{"shares are equal", []step{{"a", 75, 75}, {"b", 100, 25}, {"", 0, 50}, {"b", 100, 12}, {"a", 100, 12}, {"b", 1, 0}}},
		{"more apps, smaller shares", []step{{"a", 100, 75}, {"b", 20, 20}, {"", 0, 75}, {"c", 100, 37}, {"d", 100, 25}, {"b", 10, 5}, {"e", 30, 13}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			a := &fifoAdmission{Admission: NewAdmission(AdmissionConfig{InFlight: 100, RoomPerSecond: -1})}
			for i, s := range test.steps {
				if s.app == "" {
					a.answer(s.n)
				} else if in := a.send(t, s.app, s.sends); in != s.n {
					t.Errorf("step %d: %d of %d sends of %s are admitted, want %d", i, in, s.sends, s.app, s.n)
				}
			}
			a.answer(len(a.waiting))
			if s := a.Stats(); s.Open != 0 || s.Apps != 0 {
				t.Errorf("with nothing open: %+v", s)
			}
		})
	}
}

// A send rejected by its room counts as refused, and one without a leader as failed.
func TestSendOutcomesAreCounted(t *testing.T) {
	a := NewAdmission(AdmissionConfig{})
	for _, err := range []error{nil, nil, wire.Errorf(wire.CodeNotMember, ""), wire.Errorf(wire.CodeNotLeader, ""), wire.Errorf(wire.CodeUnavailable, "")} {
		if err := a.admit(room.ID{App: "a", Room: "r"}, "u", time.Now()); err != nil {
			t.Fatal(err)
		}
		a.complete("a", time.Now().Add(-time.Second), err)
	}
	s := a.Stats()
	if s.Ended != (Ended{Acked: 2, Refused: 1, Failed: 2}) || s.Acks.Sum < 2*time.Second || s.Acks.Sum > 3*time.Second {
		t.Errorf("%+v", s)
	}
}

// An app that floods a node blocks none of another app's sends, whichever starts first.
func TestFloodOfOneApp(t *testing.T) {
	for _, first := range []string{"flood", "calm"} {
		a := &fifoAdmission{Admission: NewAdmission(AdmissionConfig{InFlight: 1024, RoomPerSecond: -1})}
		if first == "flood" {
			a.send(t, "flood", 10_000)
		}
		calm := 0
		for range 200 {
			calm += a.send(t, "calm", 8)
			a.send(t, "flood", 1000)
			a.answer(len(a.waiting) / 8)
		}
		s := a.Stats()
		if calm != 1600 || s.Refused[wire.CodeOverloaded] < 100_000 || s.Admitted < 10_000 {
			t.Errorf("%s first: %d of 1600 calm sends are admitted; %+v", first, calm, s)
		}
	}
}

// Apps without open sends are not remembered.
func TestAppsAreForgotten(t *testing.T) {
	a := &fifoAdmission{Admission: NewAdmission(AdmissionConfig{InFlight: 100, RoomPerSecond: -1})}
	for i := range 1000 {
		a.send(t, fmt.Sprint(i), 1)
		a.answer(len(a.waiting) - min(50, len(a.waiting)))
	}
	if s := a.Stats(); s.Apps != 50 || slices.Contains(a.waiting, "0") {
		t.Errorf("%+v", s)
	}
}

func TestSheddingSparesSmallApps(t *testing.T) {
	a := NewAdmission(AdmissionConfig{RoomPerSecond: -1})
	send := func(app string) error { return a.admit(room.ID{App: app, Room: "r"}, "ann", time.Now()) }
	a.Shed(4)
	for i := range 4 {
		if err := send("large"); err != nil {
			t.Fatalf("send %d: %v", i, err)
		}
	}
	if err := send("large"); wire.Code(err) != wire.CodeOverloaded || wire.AsError(err).RetryAfterMs == 0 {
		t.Errorf("got %v, want a refusal with a time to retry", err)
	}
	if err := send("small"); err != nil {
		t.Errorf("an app without sends in flight: %v", err)
	}
	if a.Shed(0); send("large") != nil {
		t.Error("a send is refused after the limit has ended")
	}
}
