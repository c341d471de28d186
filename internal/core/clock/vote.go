package clock

import (
	"slices"
	"time"
)

// Doubt is what a node has against its own system clock. Other nodes receive it.
type Doubt string

const (
	// NoDoubt means that the clock is plausible. Releases that check nothing also report it.
	NoDoubt Doubt = ""
	// LongGap means that the node was off for long, or started with its clock far ahead.
	LongGap Doubt = "gap"
	// Suspect means that the clock went far back, jumped far while the node ran, or was outvoted.
	Suspect Doubt = "suspect"
)

// A Vote is a node's system clock. Nodes never vote with a time that they took from others, which
// would let an error outlive the clock that made it.
type Vote struct {
	// Ahead is the voter's system clock minus this node's time.
	Ahead time.Duration
	Doubt Doubt
	// Uplink marks an ordinary node's vote at a site. It outranks the site's own clocks.
	Uplink bool
}

// Agrees reports whether both clocks are plausible and show the same time.
func (v Vote) Agrees(other Vote) bool {
	return v.Doubt == NoDoubt && other.Doubt == NoDoubt && (v.Ahead-other.Ahead).Abs() <= Tolerance
}

// System returns the system clock, and what speaks against it.
func (s *Source) System() (time.Time, Doubt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	return s.system, s.doubt()
}

func (s *Source) doubt() Doubt {
	switch {
	case s.offset.Abs() <= maxUnwitnessedJump:
		return NoDoubt
	case s.offset < 0 && !s.stepped && !s.confirmed:
		return LongGap
	}
	return Suspect
}

// Decide confirms the time that this node's clock and the votes of others support, if any. The
// votes were collected since the state asked; they are void if the clocks have changed meanwhile.
// It reports whether another node supports the result.
func (s *Source) Decide(asked Status, others []Vote) (witnessed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.advance(); s.offset != asked.Time.Sub(asked.System) {
		return false
	}
	own := Vote{Ahead: -s.offset, Doubt: s.doubt()}
	winners := elect(own, others)
	witnessed = slices.ContainsFunc(winners, func(v Vote) bool { return slices.Contains(others, v) })
	switch {
	case witnessed:
		s.confirm(s.offset + winners[0].Ahead)
	case !s.confirmed && own.Doubt == NoDoubt:
		s.confirm(0)
	case !s.confirmed && len(others) > 0: // they may stamp events from a stored time that is older than ours
		s.since = earlier(s.since, s.restored.Add(-SaveInterval-Tolerance))
	}
	s.used = true // from now on, other nodes that share an error may stamp events too
	return witnessed
}

// elect returns the votes for the winning time, or nil.
func elect(own Vote, others []Vote) []Vote {
	only := func(keep func(Vote) bool) []Vote {
		return slices.DeleteFunc(append([]Vote{own}, others...), func(v Vote) bool { return !keep(v) })
	}
	if votes := only(func(v Vote) bool { return v.Doubt == NoDoubt && v.Uplink }); len(votes) > 0 {
		return majority(votes)
	}
	if votes := only(func(v Vote) bool { return v.Doubt == NoDoubt }); len(votes) > 0 {
		return majority(votes)
	}
	if winners := majority(only(func(v Vote) bool { return v.Doubt == LongGap })); len(winners) > 1 {
		return winners
	}
	return nil
}

// majority returns more than half of the votes if they agree, and else those for this node's time.
func majority(votes []Vote) []Vote {
	near := func(ahead time.Duration) []Vote {
		return slices.DeleteFunc(slices.Clone(votes), func(v Vote) bool { return (v.Ahead - ahead).Abs() > Tolerance })
	}
	for _, v := range votes {
		if group := near(v.Ahead); 2*len(group) > len(votes) {
			return group
		}
	}
	return near(0)
}
