package geo

// maxSpreadGroups limits the groups that a region gets because of its number of nodes.
const maxSpreadGroups = 64

// GroupsFor returns how many Raft groups a region needs to use its nodes. Each group makes sends
// dearer, so the answer is one while a single group's voters leave at most one node over. That node
// may be replacing another. A larger region gets a group for each node to lead.
func GroupsFor(survive Survive, nodes int) int {
	voters := 1
	if survive == SurviveNode {
		voters = groupVoters
	}
	if nodes <= voters+1 {
		return 1
	}
	return min(nodes, maxSpreadGroups)
}
