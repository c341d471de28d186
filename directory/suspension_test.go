package directory_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/starling-im/starling/directory"
)

func suspension(user string, at int64, lifted, force bool) directory.Change {
	return directory.Change{Suspend: directory.Suspensions{App: "works", Users: []directory.Suspension{directory.NewSuspension(user, at, lifted)}, Force: force}}
}

func readyForSuspensions(t *testing.T) *directory.State {
	s := threeSites(t)
	if _, err := s.Apply(suspension("pia", 1, false, true)); err == nil {
		t.Errorf("a user was suspended at level %d", s.Level())
	}
	return withChanges(t, s, directory.Change{RaiseLevel: directory.LevelRaise{To: directory.LevelDerivedLists, Version: s.Version()}})
}

func TestSuspensionOrder(t *testing.T) {
	s := readyForSuspensions(t)
	for _, step := range []struct {
		name   string
		change directory.Change
		since  int64
	}{
		{"suspended", suspension("pia", 100, false, true), 100},
		{"repeated", suspension("pia", 200, false, true), 100},
		{"lifted by a node with a slow clock", suspension("pia", 50, true, true), 0},
		{"an older backup", suspension("pia", 100, false, false), 0},
		{"a newer backup", suspension("pia", 300, false, false), 300},
		{"app deleted", directory.Change{EndApp: directory.Deletion{App: "works", Number: s.LastDeletion() + 1}}, 0},
	} {
		snapshot, err := withChanges(t, s, step.change).Snapshot()
		if err == nil {
			s, err = directory.Restore(snapshot, func(_ string, choices []string) []string { return choices })
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := s.SuspendedSince("works", "pia"); got != step.since {
			t.Errorf("%s: suspended since %d, want %d", step.name, got, step.since)
		}
	}
}

func fillSuspensions(t *testing.T, s *directory.State, app string) *directory.State {
	for batch := range 50 {
		c := directory.Suspensions{App: app}
		for i := range 100 {
			c.Users = append(c.Users, directory.NewSuspension(fmt.Sprint(batch, "-", i), 1, false))
		}
		s = withChanges(t, s, directory.Change{Suspend: c})
	}
	return s
}

func TestSuspensionLimitReleasesNobody(t *testing.T) {
	s := fillSuspensions(t, readyForSuspensions(t), "works")
	if _, err := s.Apply(suspension("pia", 2, false, true)); !errors.Is(err, &directory.Refusal{Code: directory.CodeTooMany}) {
		t.Errorf("a suspension above the limit returned %v", err)
	}
	s = withChanges(t, s, suspension("7-7", 3, true, true), suspension("pia", 4, false, true))
	if n := len(s.Suspensions("works")); n != 5000 || !s.Suspended("works", "pia") || !s.Suspended("works", "0-0") {
		t.Errorf("a lifted suspension made no room: there are %d", n)
	}
}

func TestOtherAppsCannotPreventSuspensions(t *testing.T) {
	s := readyForSuspensions(t)
	works, _ := s.App("works")
	for n := range 10 {
		app := fmt.Sprint("full-", n)
		s = withChanges(t, s, directory.Change{PutApp: directory.App{Name: app, Homes: works.Homes}})
		s = fillSuspensions(t, s, app)
	}
	lift := suspension("7-7", 3, true, true)
	lift.Suspend.App = "full-0"
	s = withChanges(t, s, suspension("pia", 2, false, true), lift)
	if !s.Suspended("works", "pia") || s.Suspended("full-0", "7-7") {
		t.Error("at the shared limit, a first suspension or a lifting had no effect")
	}
}
