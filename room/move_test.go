package room

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
)

// replica applies commands with its own batch size, and resets its caches at random.
type replica struct {
	store   *memory
	machine *Machine
	batch   [][]byte
	least   int // the minimum batch size
}

func newReplica(group uint32, rooms, least int) *replica {
	return &replica{newMemory(), NewMachine(Config{Encode: encodeJSON, Decode: parseJSON, Group: group, CacheRooms: rooms}), nil, least}
}

func (r *replica) apply(rng *rand.Rand, commands ...[]byte) {
	if r.batch = append(r.batch, commands...); len(r.batch) < r.least && len(commands) > 0 {
		return
	}
	r.machine.Apply(r.store, 1, r.batch)
	r.batch = nil
	if r.least > 1 && rng.IntN(8) == 0 {
		r.machine.Reset()
	}
}

// groups is three groups of three replicas. The first replica of each never resets its caches.
type groups [3][3]*replica

// equal applies all pending commands, and reports whether each group's replicas agree.
func (g *groups) equal(rng *rand.Rand) bool {
	for _, replicas := range g {
		for _, r := range replicas[1:] {
			r.apply(rng)
			if !maps.EqualFunc(r.store.data, replicas[0].store.data, func(a, b []byte) bool { return string(a) == string(b) }) {
				return false
			}
		}
	}
	return true
}

// randomMove returns a random room command or move step for one group.
func randomMove(t *testing.T, rng *rand.Rand, n int, here *memory, groups groups) (c Command, ok bool) {
	id := ID{"a", fmt.Sprint("r", rng.IntN(5))}
	from := rng.IntN(3)
	other := groups[from][0].store
	state, is, _ := find(other, id)
	switch rng.IntN(10) {
	case 0, 1:
		c = Command{
			ID: id, Kind: Kind(1 + rng.IntN(5)), User: fmt.Sprint(rng.IntN(4)), ClientMsgID: fmt.Sprint(n - rng.IntN(9)), Access: Access(1 + min(1, rng.IntN(4))),
			Owed: rng.IntN(2) == 0,
		}
		is, _, _ := find(here, id)
		if c.Placement = Staying(is.Stay); is.Access == 0 {
			c.Placement = 0
		}
	case 2:
		c = Command{ID: id, Kind: Depart, Group: uint32(1 + from)}
	case 3:
		c = Command{ID: id, Kind: Forget}
		if to, _ := Moved(here, id); to != 0 {
			if _, there := Load(groups[to-1][0].store, id); !there && rng.IntN(9) > 0 {
				return c, false // usually keep a room's only copy
			}
		}
	case 8: // clear a backlog
		is, _ := Load(here, id)
		c = Owed{ID: id, To: Listener(rng.IntN(2)), After: is.Head}.Command()
	case 9:
		if c = (Command{ID: id, Kind: Remove}); rng.IntN(9) > 0 {
			return c, false // remove rooms only rarely
		}
	case 4, 5:
		if is == arriving || state.Access == 0 {
			return c, false
		}
		has, _, _ := find(here, id)
		p := Part{ID: id, Access: state.Access, Stay: state.Stay, After: has.Head}
		for _, b := range Read(other, id, p.After, 1+rng.IntN(100), 1<<20) {
			p.Events = append(p.Events, decodeJSON(t, b))
		}
		c, _ = p.Command()
	default:
		left, ok := Left(other, id)
		if !ok {
			return c, false
		}
		c = Arrival(id, left)
	}
	return c, true
}

// Replicas agree while rooms move between groups with steps in any order, regardless of caches and
// batching.
func TestMovingReplicasAreEqual(t *testing.T) {
	for seed := range uint64(12) {
		rng := rand.New(rand.NewPCG(seed, 5))
		groups := groups{}
		for g := range groups {
			groups[g] = [3]*replica{newReplica(uint32(g+1), 0, 1), newReplica(uint32(g+1), 2, 7), newReplica(uint32(g+1), 6, 23)}
		}
		arrivals := 0
		for n := range 6000 {
			at := rng.IntN(3)
			c, ok := randomMove(t, rng, n, groups[at][0].store, groups)
			if !ok {
				continue
			}
			for _, r := range groups[at] {
				r.apply(rng, c.Append(nil))
			}
			arrivals += len(groups[at][0].machine.Turned())
			if n%500 == 499 && !groups.equal(rng) {
				t.Fatalf("seed %d: replicas differ after %d commands", seed, n)
			}
		}
		for g, replicas := range groups {
			for _, info := range ListAll(replicas[0].store, ID{}, 100) {
				if err := Check(replicas[0].store, info.ID); err != nil {
					t.Errorf("seed %d, group %d: %v", seed, g+1, err)
				}
			}
		}
		if seed == 0 {
			t.Logf("%d rooms arrived or departed", arrivals)
		}
	}
}
