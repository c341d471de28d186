package geo

// Survive is the kind of failure that a group must tolerate without losing messages or becoming
// unavailable for writes.
type Survive string

const (
	// SurviveRegion tolerates the loss of a region, with voters in three regions.
	SurviveRegion Survive = "region"
	// SurviveNode tolerates the loss of a node, with three voters in the home region.
	SurviveNode Survive = "node"
	// SurviveNone tolerates no failure: the group has one voter.
	SurviveNone Survive = "none"
)

// Site is a node and its region.
type Site struct{ Node, Region string }

// groupVoters is the number of voters in a fault-tolerant group.
const groupVoters = 3

// Voters returns the initial voters of a new group, preferred leader first. It calls [Place] with
// every site alive and without load.
func Voters(home string, survive Survive, sites []Site, d Distances, key string) []string {
	nodes := make([]NodeState, len(sites))
	for i, s := range sites {
		nodes[i] = NodeState{Site: s, State: Alive}
	}
	return Place(Policy{Home: home, Survive: survive, Key: key}, nodes, Config{}, d).Voters
}
