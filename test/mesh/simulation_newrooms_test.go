package mesh_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// newRoomLog records the first messages of the rooms that were created since the last check.
type newRoomLog struct {
	mu    sync.Mutex
	rooms int
	acked []firstMessage
}

type firstMessage struct {
	room, text string
	seq        uint64
}

func (l *life) firstAppReaders() []reader {
	return slices.DeleteFunc(slices.Clone(l.readers), func(r reader) bool { return r.app != l.Key.App })
}

// createRooms makes two nodes at a time create the same room, until hush. They may disagree on whether
// the global group creates it.
func (l *life) createRooms() {
	if l.plan.survive != "node" {
		return
	}
	rng, readers, log := rand.New(rand.NewPCG(l.Seed, uint64(l.wholes<<8+66))), l.firstAppReaders(), &l.newRooms
	l.Talk.Go(func() {
		for l.Silent.Err() == nil {
			log.rooms++
			for _, i := range rng.Perm(len(readers))[:2] {
				m := client.Message{Room: fmt.Sprint("new-", log.rooms), Content: "from " + readers[i].node}
				l.Talk.Go(func() {
					ack, err := readers[i].c.Publish(l.T.Context(), m)
					if err != nil {
						l.note("%s is not created %s: %v", m.Room, m.Content, err)
						return
					}
					log.mu.Lock()
					defer log.mu.Unlock()
					log.acked = append(log.acked, firstMessage{m.Room, m.Content, ack.Seq})
				})
			}
			pause := time.Duration(rng.IntN(40_000)) * time.Millisecond
			if time.Since(l.began) < time.Minute { // the global group appears
				pause /= 10
			}
			simcluster.Rest(l.Silent, pause)
		}
	})
}

// checkNewRooms requires that each new room has one history, with all its acknowledged messages.
func (l *life) checkNewRooms() {
	readers := l.firstAppReaders()
	var reads sync.WaitGroup
	for i, r := range readers {
		reads.Go(func() {
			for k := i; k < len(l.newRooms.acked); k += len(readers) {
				m := l.newRooms.acked[k]
				page, err := r.c.History(l.T.Context(), m.room, 0, 0, client.Linearizable())
				if err != nil || !slices.ContainsFunc(page.Events, func(e client.Event) bool { return e.Seq == m.seq && e.Content == m.text }) {
					l.T.Errorf("seed %d: one history: %+v was acknowledged, but %s reads %+v, %v", l.Seed, m, r.node, page, err)
				}
			}
		})
	}
	reads.Wait()
	l.did["first messages"] += len(l.newRooms.acked)
	l.newRooms.acked = nil
}
