package mesh_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// floodPause replaces the pauses between the messages of a flooded room.
const floodPause = 10 * time.Millisecond

// flood ROOM: the first app's users send over 100 messages a second there. It gives a short plan the
// history of a long one.
func flooded(l *life, words []string) func() {
	at := simcluster.Place{App: l.Key.App, Room: words[0]}
	l.floods.Store(at, true)
	return func() { l.floods.Delete(at) }
}

// reachAll waits until every subscriber has reached the head of its room. It notes the progress every second.
func (l *life) reachAll(heads map[simcluster.Place]uint64) {
	l.note("the heads are %v", heads)
	deadline := time.Now().Add(simcluster.HeadWithin)
	for polls := 0; ; polls++ {
		behind := l.behind(heads)
		switch {
		case behind == nil:
			return
		case !time.Now().Before(deadline):
			l.T.Errorf("seed %d: %v after the last send: %v", l.Seed, simcluster.HeadWithin, behind)
			return
		case polls%10 == 0:
			l.note("behind: %v", behind)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// behind describes the subscribers that have not reached the head of a room.
func (l *life) behind(heads map[simcluster.Place]uint64) (all []string) {
	for _, p := range l.people {
		p.mu.Lock()
		for at, head := range heads {
			if (slices.Contains(p.places, at) || p.isIn(at)) && p.heard[at] < head {
				all = append(all, fmt.Sprintf("%s at %d of %d of %s", p.name, p.heard[at], head, at.Room))
			}
		}
		p.mu.Unlock()
	}
	return all
}

// checkLevel requires the newest feature level. Below it, distant followers wait for their leader's commit,
// and the simulation would not test the rule by which they deliver first.
func (l *life) checkLevel() {
	l.AwaitDirectory("the highest feature level", func(s *directory.State) bool { return s.Level() == directory.MaxLevel })
}
