package regions

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/ops/placement"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A choice of lenders is strict: no other region stands in for one that fails. So whatever would leave a
// region too few of them is a blocker, and the doctor reports what happens by itself.

func (s *Service) setLenders(
	ctx context.Context, by relay.Peer, a admin.SetLendersArgs,
) (plan admin.RegionPlan, err error) {
	c := s.cfg.Cluster
	if err := s.prepare(ctx, "choosing lenders"); err != nil {
		return plan, err
	}
	if err := c.Require(directory.LevelRelease07, "choosing lenders"); err != nil {
		return plan, err
	}
	change, err := lendersChange(c, a)
	if err != nil {
		return plan, err
	}
	after, err := c.After(change)
	if err != nil {
		return plan, err
	}
	if err := checkLenders(c, a); err != nil {
		return plan, err
	}
	moves := lenderMoves(after, a.Region)
	plan = admin.RegionPlan{Region: a.Region, Moves: s.survey(ctx).describe(c.State(), moves)}
	plan.Notes = lenderNotes(after, a)
	plan.Blockers = noteOn(shortOfSpace(after, moves, budget.Full),
		"there is no disk space for new replicas on %s: free some")
	if losses := weakenings(moves); a.FewerCopies {
		plan.Notes = append(plan.Notes, losses...)
	} else if len(losses) > 0 {
		plan.Blockers = slices.Concat(plan.Blockers, losses,
			[]admin.RegionNote{notef("choose further lenders, or accept that with --fewer-copies").plain()})
	}
	if a.DryRun || len(plan.Blockers) > 0 {
		return plan, nil
	}
	plan.Applied = true
	return plan, s.apply(ctx, by.User, change)
}

func lendersChange(c *cluster.Cluster, a admin.SetLendersArgs) (change directory.Change, _ error) {
	_, chosen := c.State().Lenders(a.Region)
	change.SetLenders.Region = a.Region
	switch {
	case a.Automatic && len(a.From) > 0:
		return change, wire.Errorf(wire.CodeBadRequest, "lenders are either automatic or listed, not both")
	case !chosen && !c.KnowsRegion(a.Region):
		return change, wire.Errorf(wire.CodeNotFound, "region %.140q not found: see edge-node regions list", a.Region)
	case !a.Automatic:
		change.SetLenders.From, change.SetLenders.At = distinct(a.From), c.Now().UnixMilli()
	}
	return change, nil
}

// checkLenders refuses regions that could neither lend nor borrow now.
func checkLenders(c *cluster.Cluster, a admin.SetLendersArgs) error {
	if a.Automatic {
		return nil
	}
	for _, region := range append([]string{a.Region}, a.From...) {
		if !slices.Contains(c.StoringRegions(), region) {
			return wire.Errorf(wire.CodeConflict,
				"region %q can neither lend nor borrow: it must be open, and have a node that others can dial", region)
		}
	}
	return nil
}

// lenderMoves returns the groups of a region whose replicas would change.
func lenderMoves(after *cluster.Cluster, region string) (moves []move) {
	for _, g := range groupsIn(after.State(), region) {
		m := move{Group: g, now: g.Replicas(), want: placement.Settled(after, g)}
		sameVoters := slices.Equal(distinct(m.now.Voters), distinct(m.want.Voters))
		if !sameVoters || !slices.Equal(distinct(m.now.Learners), distinct(m.want.Learners)) {
			moves = append(moves, m)
		}
	}
	return moves
}

func (m move) weakening() string {
	return cluster.Weakening(m.now, directory.Replicas{Voters: m.want.Voters, Learners: m.want.Learners})
}

// weakenings returns a note for each kind of protection that groups would lose.
func weakenings(moves []move) (notes []admin.RegionNote) {
	var losses []string
	groups := map[string][]uint32{}
	for _, m := range moves {
		if loss := m.weakening(); loss != "" {
			losses, groups[loss] = append(losses, loss), append(groups[loss], m.ID)
		}
	}
	for _, loss := range distinct(losses) {
		notes = append(notes, notef("%s (groups %s)", loss, list(groups[loss])).plain())
	}
	return notes
}

func lenderNotes(after *cluster.Cluster, a admin.SetLendersArgs) (notes []admin.RegionNote) {
	if after.State().Paused() {
		notes = append(notes, notef("nothing moves while replica moves are paused").with("edge-node groups resume"))
	}
	if a.Automatic {
		return append(notes, notef("any open region can get replicas of the groups in %s, unless their "+
			"policy forbids it", a.Region).plain())
	}
	var unaffected []uint32
	for _, g := range groupsIn(after.State(), a.Region) {
		if after.Policy(g).Survive == geo.SurviveRegion {
			unaffected = append(unaffected, g.ID)
		}
	}
	down := slices.DeleteFunc(distinct(a.From), func(region string) bool { return isUp(after, region) })
	return slices.Concat(notes,
		noteOn(down, "these lenders are down, and replicas may stay where they are until that changes: %s"),
		noteOn(unaffected, "the choice does not apply to the groups that must survive the loss of a region: %s"),
		noteOn(distinct(a.From), "if a lender fails, only these can replace it: %s"),
		[]admin.RegionNote{notef("rooms can still start in a global group, or move to another region: only " +
			"a residency rule prevents that").plain()},
	)
}

// lenderBlockers keeps a region open while another one needs it as a chosen lender.
func lenderBlockers(p closure) (blockers []admin.RegionNote) {
	var borrowers []string
	for _, m := range p.moves {
		_, chosen := p.after.ChosenLenders(m.Group)
		if chosen && m.weakening() != "" {
			borrowers = append(borrowers, m.Region)
		}
	}
	for _, region := range distinct(borrowers) {
		text := notef("the lenders chosen for %s would be too few for its groups: choose others, or let the "+
			"cluster choose", region)
		blockers = append(blockers, text.with(shellcmd.Format("edge-node regions lenders %s --auto", region)))
	}
	return blockers
}

// shortOfLenders returns [Health.ShortOfLenders].
func shortOfLenders(c *cluster.Cluster) map[string][]string {
	short, storing := map[string][]string{}, c.StoringRegions()
	for _, g := range c.OrdinaryGroups() {
		choice, chosen := c.ChosenLenders(g)
		gone := slices.DeleteFunc(slices.Clone(choice.From), func(region string) bool {
			return slices.Contains(storing, region)
		})
		if chosen && len(gone) > 0 && len(placement.Settled(c, g).Voters) < tolerantVoters {
			short[g.Region] = gone
		}
	}
	return short
}
