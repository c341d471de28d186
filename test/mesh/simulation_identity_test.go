package mesh_test

import (
	"slices"
	"time"
)

// readdress WHO: nodes lose power, and restart at once at new addresses.
func readdressed(l *life, words []string) func() {
	for _, id := range l.up(l.who(words[0])) {
		l.Kill(id, 0)
		l.Readdress(id)
		l.Start(id)
	}
	return nil
}

// clone WHO: copies of running nodes start at other addresses. A node that others may not reach is
// spared, because its clone looks like a move onto an old disk.
func cloned(l *life, words []string) func() {
	for _, id := range l.up(l.who(words[0])) {
		unsettled := func(at string) bool {
			if time.Since(l.Nodes[at].Started) < 10*time.Second || len(l.Nodes[at].Done) > 0 {
				return true
			}
			m := l.World.Member(at, id)
			return m.State != "alive" || at != id && m.Path == ""
		}
		if len(l.cuts) > 0 || len(l.Running()) < 3 || l.harmed[id] || slices.ContainsFunc(l.Running(), unsettled) {
			l.note("%s is not cloned now", id)
			continue
		}
		l.ExpectCloneRefused(id, l.UnusedAddr(id))
		l.did["refused clones"]++
	}
	return nil
}

// addIdentityFaults adds a new address and some clones to each chapter.
func (c *chances) addIdentityFaults() {
	for begins := time.Duration(0); begins+time.Minute < c.length; begins += chapter {
		span := min(chapter, c.length-begins) - 30*time.Second
		for _, verb := range []string{"readdress ", "clone ", "clone ", "clone "} {
			c.add(begins+15*time.Second+time.Duration(c.Int64N(int64(span))), verb+c.pick("leader", c.node()), 0)
		}
	}
}
