package geo

import "slices"

// maxOutcomeSteps limits the steps of Outcome. Moving all of three voters takes ten.
const maxOutcomeSteps = 64

// Outcome is a dry run of reconfiguring a group. It applies [NextStep] repeatedly toward the target
// that want returns, assuming that every step succeeds and new replicas catch up instantly. It
// returns the final configuration and the reason why no step follows.
func Outcome(now Config, want func(Config) Placement) (end Config, why string) {
	for range maxOutcomeSteps {
		now.CaughtUp = slices.Concat(now.Voters, now.Learners)
		step, because := NextStep(now, want(now))
		why = because
		if step.Do == "" {
			break
		}
		now = now.after(step)
	}
	return now, why
}

// after returns the configuration that results from step s.
func (c Config) after(s Step) Config {
	node := []string{s.Node}
	switch s.Do {
	case Lead:
		c.Leader = s.Node
	case AddLearner:
		c.Learners = append(slices.Clone(c.Learners), s.Node)
	case Promote:
		c.Learners, c.Voters = difference(c.Learners, node), append(slices.Clone(c.Voters), s.Node)
	case Demote:
		c.Voters, c.Learners = difference(c.Voters, node), append(slices.Clone(c.Learners), s.Node)
	case Remove:
		c.Voters, c.Learners = difference(c.Voters, node), difference(c.Learners, node)
	}
	return c
}
