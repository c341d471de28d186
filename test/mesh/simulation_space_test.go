package mesh_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// addFullDisks fills disks every four minutes. It has its own random numbers, so it does not change the
// other actions of a seed.
func (c *chances) addFullDisks() {
	own := &chances{Rand: rand.New(rand.NewPCG(c.seed, 28)), ids: c.ids}
	for at := 100 * time.Second; at+time.Minute < c.length; at += 4 * time.Minute {
		who, level := own.pick("all", own.victims(), own.victims()), own.pick("no-files", "full", "critical", "critical", "critical")
		own.add(at+time.Duration(own.IntN(15))*time.Second, fmt.Sprint("fill ", who, " ", level), time.Minute)
	}
	c.acts = append(c.acts, own.acts...)
}

// fill WHO SPACE: another program takes most of the disks, until a node loses power. While all are
// critical, no node may commit a message.
func filled(l *life, words []string) func() {
	disks := map[string]*simdisk.Disk{}
	for _, id := range l.who(words[0]) {
		disks[id] = l.Disks[id]
		ok(l.T, disks[id].Inflict(simcluster.Shortages[words[1]]))
	}
	ctx, cancel := context.WithCancel(l.Silent)
	acked := make(chan bool, 1)
	if words[0] == "all" && words[1] == "critical" {
		l.Talk.Go(func() {
			simcluster.Rest(ctx, 2*time.Second) // nodes measure every second
			if _, err := l.readers[0].c.Publish(ctx, client.Message{Room: "probe", Content: "no space"}); err == nil {
				acked <- true
			}
		})
	}
	return func() {
		violated := len(acked) > 0
		cancel()
		for id, disk := range disks {
			violated = violated && disk == l.Disks[id]
			disk.Heal()
		}
		if violated {
			l.T.Errorf("seed %d: disk reserve: a message was acknowledged while all disks were critical", l.Seed)
		}
	}
}
