package directory

import "testing"

func TestRehearsal(t *testing.T) {
	begin, s := Change{Rehearsal: BeginRehearsal}, atLevel6(t)
	if level := begin.Level(); level != LevelRelease07 {
		t.Errorf("a rehearsal needs level %d", level)
	}
	wantRefusal(t, s, begin, CodeBadRequest)
	s = mustApply(t, s, Change{RaiseLevel: LevelRaise{To: LevelRelease07, Version: s.Version()}})
	wantRefusal(t, s, Change{Rehearsal: "pause"}, CodeBadRequest)
	for _, change := range []Change{begin, begin, {Rehearsal: EndRehearsal}} {
		s = mustApply(t, s, change)
		if want := change.Rehearsal == BeginRehearsal; s.Rehearsal() != want || s.HoldsWork("any") != want {
			t.Errorf("after %s, Rehearsal = %t and HoldsWork = %t", change.Rehearsal, s.Rehearsal(), s.HoldsWork("any"))
		}
	}
}
