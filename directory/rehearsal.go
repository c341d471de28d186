package directory

// The values of Change.Rehearsal.
const (
	BeginRehearsal = "begin"
	EndRehearsal   = "end"
)

// Rehearsal reports whether the cluster rehearses a restore: it has another cluster's apps, and must
// have no effect outside itself. The mode belongs to no app, so no backup carries it. It precedes the
// restored apps in the log, so a node that knows one of them knows the mode too.
func (s *State) Rehearsal() bool { return s.rehearsal }

// HoldsWork reports whether an app's bots, functions and scheduled messages must wait.
func (s *State) HoldsWork(app string) bool { return s.rehearsal || s.Restoring(app) }

func (s *State) setRehearsal(what string) *Refusal {
	switch {
	case s.level < LevelRelease07:
		return refuse(CodeBadRequest, "a rehearsal needs feature level %d", LevelRelease07)
	case what != BeginRehearsal && what != EndRehearsal:
		return refuse(CodeBadRequest, "invalid rehearsal value %q: must be %s or %s", what, BeginRehearsal, EndRehearsal)
	}
	s.rehearsal = what == BeginRehearsal
	return nil
}
