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
	// Unchecked means that the clock is plausible, but no node has agreed with it since the start.
	// A machine without a battery may have resumed its clock where it stopped.
	Unchecked Doubt = "unchecked"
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

func (v Vote) plausible() bool { return v.Doubt == NoDoubt || v.Doubt == Unchecked }

func (v Vote) near(other Vote) bool { return (v.Ahead - other.Ahead).Abs() <= Tolerance }

// Agrees reports whether both clocks are plausible and show the same time.
func (v Vote) Agrees(other Vote) bool {
	return v.plausible() && other.plausible() && v.near(other)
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
	case s.offset.Abs() <= maxUnwitnessedJump && s.unchecked:
		return Unchecked
	case s.offset.Abs() <= maxUnwitnessedJump:
		return NoDoubt
	case s.offset < 0 && !s.stepped && (s.unchecked || s.source.Doubt == Unchecked && !s.source.Uplink):
		return LongGap
	}
	return Suspect
}

// AwaitsWitness reports whether it is too early to accept a jump or downtime just because no peer answers.
func (s *Source) AwaitsWitness() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance()
	return !s.confirmed && s.acceptableAlone() && s.monotonic.Before(s.waitUntil)
}

// Disputed reports whether the time is unconfirmed because a single node claims a very different one.
func (s *Source) Disputed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disputed != 0
}

// acceptableAlone reports whether the system clock needs no witness: it is near the node's time, or was
// set back soon after a first start, whose time came from the same clock.
func (s *Source) acceptableAlone() bool {
	return s.offset.Abs() <= maxUnwitnessedJump ||
		s.offset > 0 && s.system.After(s.founded) && s.system.Add(s.offset).Sub(s.guessed) <= maxUnwitnessedJump
}

// needsSecondWitness reports whether a vote is far from both times of this node. A node whose clock was
// reset has nothing to set against a later time.
func (s *Source) needsSecondWitness(v Vote) bool {
	return min(v.Ahead.Abs(), (v.Ahead+s.offset).Abs()) > maxUnwitnessedJump && (!s.reset() || v.Ahead < 0)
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
	case witnessed && len(winners) == 1 && s.needsSecondWitness(winners[0]):
		witnessed, s.confirmed = false, false
		s.disputed, s.waitUntil = winners[0].Ahead, s.monotonic.Add(witnessTimeout)
	case witnessed:
		s.confirm(s.offset + winners[0].Ahead)
		s.source = winners[max(0, slices.IndexFunc(winners, func(v Vote) bool { return v.Doubt == NoDoubt }))]
		s.unchecked, s.guessed = false, time.Time{}
	case !s.confirmed && s.acceptableAlone():
		s.confirm(0)
	case s.confirmed && !own.plausible() && slices.ContainsFunc(others, func(v Vote) bool { return v.near(own) && v.Uplink == s.source.Uplink }):
		s.confirmed = false // the clocks that outvoted this one may have been corrected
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
	uplink := slices.ContainsFunc(others, func(v Vote) bool { return v.Uplink && v.plausible() })
	votes := only(func(v Vote) bool { return (v.Uplink || !uplink) && (v.plausible() || v.Doubt == LongGap) })
	// Clocks with a long gap count unless a checked clock contradicts them.
	if winners := majority(votes); len(winners) > 1 && !slices.ContainsFunc(votes, func(v Vote) bool { return v.Doubt == NoDoubt && !v.near(winners[0]) }) {
		return winners
	}
	return majority(slices.DeleteFunc(votes, func(v Vote) bool { return !v.plausible() }))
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
