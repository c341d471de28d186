package mesh_test

import (
	"testing"
	"time"
)

// Sends that may be accepted as pending are mixed with others while nodes are cut off, killed and
// lose power. Each is committed once, and each device's sends stay in order.
func TestFault09Pending(t *testing.T) {
	t.Parallel()
	for name, during := range map[string][]act{
		"a follower is cut off":         {cut(follower), chat(9 * time.Second)},
		"the leader is cut off":         {cut(leader), chat(9 * time.Second)},
		"the leader comes and goes":     {flap(leader), chat(9 * time.Second)},
		"everybody":                     {func(s *story) { cut(follower)(s); cut(leader)(s) }, chat(9 * time.Second)},
		"cut off, killed and restarted": {mark("one", follower), cut(marked("one")), chat(4 * time.Second), kill(marked("one"), 50), chat(2 * time.Second), restart, chat(4 * time.Second)},
		"the room moves meanwhile":      {cut(nodes("sin-1")), chat(2 * time.Second), move("lobby", nodes("iad-1")), chat(2 * time.Second), move("lobby", nodes("fra-1")), chat(2 * time.Second)},
		"the leader is killed":          {kill(leader, 50), chat(5 * time.Second), restart},
		"all without power":             {cut(follower), chat(5 * time.Second), kill(all, 0), chat(time.Second), restart},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 20) {
				holds(t, scenario{seed: seed, offline: true, acts: append(append([]act{untilAcked, sometime(2 * time.Second)}, during...), heal(), chat(3*time.Second))})
			}
		})
	}
}
