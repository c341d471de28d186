package geo

// maxSpreadGroups limits the groups that a region gets because of its number of nodes.
const maxSpreadGroups = 64

// GroupsFor returns how many Raft groups a region needs to use its nodes. Each group makes sends
// more expensive, so a region has one until it has two more nodes than that group has voters in it.
// A single extra node may only be replacing another. A larger region gets one group per node.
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
