package relay

// A class is a kind of signal, in the order of dropping. Typing is resent and presence is requested
// again, but a dropped ephemeral message is lost.
type class int

const (
	classTyping class = iota
	classPresence
	classOccupancy
	classLive
)

var classes = [...]string{"typing", "presence", "occupancy", "live"}

// lowPriority reports whether the class is dropped before a limit is reached, to leave capacity for
// the others.
func (c class) lowPriority() bool { return c <= classPresence }

// backlogLimit returns the peer's unsent bytes above which the class is dropped, given the limit
// for all classes.
func (c class) backlogLimit(limit int) int {
	if c.lowPriority() {
		return limit / 2
	}
	return limit
}

// The reasons for which signals are dropped.
const (
	dropRate = "rate" // the session exceeds its rate limit
	dropFull = "full" // a capacity limit is reached
	dropSlow = "slow" // a client or a node does not read fast enough
	dropLive = "live" // a batch of ephemeral messages overflows
)

// Drop labels a counter of dropped signals. Reason is "rate" (the sender's rate limit), "full" (a
// capacity limit), "slow" (a slow receiver) or "live" (too many ephemeral messages for one batch).
// Class is the kind of signal: "typing", "presence", "occupancy" or "live".
type Drop struct{ Reason, Class string }

func (c class) drop(reason string) Drop { return Drop{reason, classes[c]} }

// newDropCounts returns a zero for every possible Drop, so that each metric exists from the start.
func newDropCounts() map[Drop]uint64 {
	drops := map[Drop]uint64{classLive.drop(dropLive): 0}
	for c := range classes {
		for _, reason := range []string{dropRate, dropFull, dropSlow} {
			drops[class(c).drop(reason)] = 0
		}
	}
	delete(drops, classOccupancy.drop(dropRate)) // sessions do not send occupancy
	return drops
}
