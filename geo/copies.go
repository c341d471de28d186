package geo

import "slices"

// maxCopies limits the learners that Copies returns.
const maxCopies = 16

// Copies chooses learners for a group that every region reads, such as the directory group: one
// node in each region where p has no voter, and at most 16 in total. It prefers existing learners
// to other live nodes.
func Copies(p Placement, nodes []NodeState, now Config) []string {
	served := map[string]bool{}
	for _, n := range nodes {
		if slices.Contains(p.Voters, n.Node) {
			served[n.Region] = true
		}
	}
	var copies []string
	for _, fresh := range []bool{false, true} {
		for _, n := range nodes {
			has := slices.Contains(now.Learners, n.Node)
			stays := n.State == Alive || has && (n.State == Draining || n.State == Failed && n.FailedFor < FailedGrace)
			if !served[n.Region] && stays && has != fresh && len(copies) < maxCopies {
				served[n.Region] = true
				copies = append(copies, n.Node)
			}
		}
	}
	return copies
}
