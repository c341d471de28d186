package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/internal/testkit/testseed"
)

// deliveries records what any replica has applied, and fails the test if two disagree.
type deliveries struct {
	t        *testing.T
	mu       sync.Mutex
	commands map[uint64]string // by number
	head     uint64
}

func (d *deliveries) add(node string, number uint64, command string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if earlier, ok := d.commands[number]; ok && earlier != command {
		d.t.Errorf("%s applies %s as number %d, which was %s", node, command, number, earlier)
	}
	d.commands[number], d.head = command, max(d.head, number)
}

func (d *deliveries) latest() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.head
}

// witness is a machine that reports its commands until its node loses power.
type witness struct {
	Machine
	node string
	off  *atomic.Bool
	to   *deliveries
}

func (w witness) Apply(tx Tx, now int64, commands [][]byte) []any {
	results := w.Machine.Apply(tx, now, commands)
	for i, number := range results {
		if !w.off.Load() {
			w.to.add(w.node, number.(uint64), string(commands[i]))
		}
	}
	return results
}

// attack is a cluster of distant voters under random faults.
type attack struct {
	*farCluster
	rng       *rand.Rand
	delivered *deliveries
	off       map[string]*atomic.Bool // of each node's current process
	full      atomic.Value            // the name of a node that refuses entries
	calls     sync.WaitGroup
	reads     atomic.Int32 // barriers that succeeded
	proposed  int
}

// Paths are held up, nodes lose power or their disk, and leaders and voters change. No applied command may
// be lost or missed by a linearizable read, and no lease may overlap a later leader.
func TestDistantVotersUnderRandomFaults(t *testing.T) {
	const roundsPerSize = 8
	rounds := 4 * roundsPerSize
	if os.Getenv("STARLING_LONG") != "" {
		rounds = 600
	}
	rng := testseed.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		a := &attack{rng: rng, delivered: &deliveries{t: t, commands: map[uint64]string{}}, off: map[string]*atomic.Bool{}}
		a.farCluster = newFarCluster(t, farRTT, threeVoters, a.configure, "a", "b", "c", "d", "e")
		defer a.stopAll()
		for round := range rounds {
			for range 1 + rng.IntN(3) {
				a.inflict()
				a.work(time.Duration(rng.Int64N(int64(3 * time.Second))))
			}
			a.releaseAll()
			a.full.Store("")
			a.work(time.Second)
			if round%roundsPerSize == roundsPerSize-1 {
				a.settle()
				a.replaceDisk()
				a.settle()
				a.resize([]int{5, 3, 4, 3}[round/roundsPerSize%4])
			}
		}
		a.calls.Wait()
		t.Logf("%d commands were applied, and %d reads checked", a.delivered.latest(), a.reads.Load())
		if a.delivered.latest() < uint64(rounds) || int(a.reads.Load()) < rounds {
			t.Error("the group made too little progress to prove anything")
		}
	})
}

func (a *attack) configure(cfg *Config) {
	joining(cfg)
	cfg.SnapshotEvery, cfg.TrailingLogs, cfg.SnapshotInterval = 40, 20, time.Second
	node, machine, off := cfg.Node, cfg.Machine, new(atomic.Bool)
	a.off[node] = off
	cfg.Admit = func(uint32, uint64, bool) error {
		if a.full.Load() == node {
			return errCut
		}
		return nil
	}
	cfg.Machine = func(group uint32) Machine { return witness{machine(group), node, off, a.delivered} }
}

func (a *attack) anyNode() string { return a.names[a.rng.IntN(len(a.names))] }

// leaders returns the nodes that take themselves for the leader.
func (a *attack) leaders() (all []string) {
	for _, name := range a.names {
		if a.host(name).Leader(1) == name {
			all = append(all, name)
		}
	}
	return all
}

// work proposes and reads at every leader for a time.
func (a *attack) work(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Duration(1+a.rng.IntN(60)) * time.Millisecond) {
		a.checkLeases()
		for _, name := range a.leaders() {
			if a.proposed++; a.rng.IntN(2) == 0 {
				a.submit(name, fmt.Sprint("m", a.proposed))
			} else {
				a.read(a.host(name))
			}
		}
	}
}

func (a *attack) read(h *Host) {
	want := a.delivered.latest()
	a.calls.Go(func() {
		if h.Barrier(context.Background(), 1) != nil {
			return
		}
		_ = h.Read(1, func(r Reader) { // it fails if the node has stopped since
			a.reads.Add(1)
			if _, ok := r.Get(append([]byte("seq/"), stableUint64(want)[1:]...)); !ok {
				a.t.Errorf("a linearizable read at %s misses number %d", h.cfg.Node, want)
			}
		})
	})
}

func (a *attack) inflict() {
	leader, other := a.anyNode(), a.anyNode()
	if all := a.leaders(); len(all) > 0 {
		leader = all[a.rng.IntN(len(all))]
	}
	h, ctx := a.host(leader), context.Background()
	voters := slices.DeleteFunc(h.group(1).voters(), func(node string) bool { return node == leader })
	follower := other
	if len(voters) > 0 {
		follower = voters[a.rng.IntN(len(voters))]
	}
	switch a.rng.IntN(15) {
	case 0:
		a.hold(leader, "abcde")
	case 1:
		a.hold("abcde", leader)
	case 2:
		a.hold(leader, other+a.anyNode())
	case 3:
		a.hold(other+a.anyNode(), leader)
	case 4:
		a.restart(leader, a.powerLossOf)
	case 5:
		a.restart(other, a.powerLossOf)
	case 6:
		a.calls.Go(func() { _, _ = h.Transfer(ctx, 1, other) })
	case 7:
		a.calls.Go(func() {
			_ = h.AddLearner(ctx, 1, other, 0)
			time.Sleep(5 * farRTT)
			_ = h.Promote(ctx, 1, other, 0)
		})
	case 8, 9, 10:
		a.splitOff(leader + follower)
	case 11, 12, 13: // one follower confirms the leader for reads, but the answers that commit are late
		a.full.Store(follower)
		a.hold(a.without(follower), leader)
	default:
		if len(voters) >= 3 {
			a.calls.Go(func() { _ = h.Demote(ctx, 1, other, 0) })
		}
	}
}

// without returns the names of all nodes but the given ones.
func (a *attack) without(nodes string) (others string) {
	for _, name := range a.names {
		if !strings.Contains(nodes, name) {
			others += name
		}
	}
	return others
}

// splitOff separates some nodes for so long that the others can elect a leader.
func (a *attack) splitOff(nodes string) {
	a.hold(nodes, a.without(nodes))
	a.hold(a.without(nodes), nodes)
	a.work(4 * time.Second)
}

func (a *attack) powerLossOf(node string) vfs.FS {
	return memory(a.nodes[node].fs).CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: a.rng.IntN(100), RNG: a.rng})
}

// restart cuts a node's power, and starts it on the given disk.
func (a *attack) restart(node string, disk func(node string) vfs.FS) {
	a.off[node].Store(true)
	a.isolate(node, true)
	next := disk(node)
	a.stop(node)
	a.nodes[node].fs = next
	a.isolate(node, false)
	a.start(node, a.def)
}

// replaceDisk empties the disk of the leader, while only one follower gets its last entries.
func (a *attack) replaceDisk() {
	leader := a.leader(1)
	for _, voter := range a.replica(leader).voters() {
		if voter != leader {
			a.hold(leader, voter)
			break
		}
	}
	a.work(3 * farRTT)
	a.restart(leader, func(string) vfs.FS { return vfs.NewCrashableMem() })
	a.releaseAll()
}

// resize promotes or demotes random nodes until the group has n voters.
func (a *attack) resize(n int) {
	for voters := a.voters(); len(voters) != n; voters = a.voters() {
		node := a.anyNode()
		switch isVoter := slices.Contains(voters, node); {
		case len(voters) < n && !isVoter:
			a.addVoter(node)
		case len(voters) > n && isVoter:
			a.atLeader("demote "+node, func(h *Host) error { return h.Demote(context.Background(), 1, node, 0) })
		}
	}
}

// settle waits until the group has every delivered command, and no voter has a loss.
func (a *attack) settle() {
	a.work(5 * time.Second)
	a.calls.Wait()
	want := a.delivered.latest()
	a.atLeader("barrier", func(h *Host) error { return h.Barrier(context.Background(), 1) })
	for _, voter := range a.voters() {
		eventually(a.t, voter+" has every delivered command", func() bool {
			return a.lossOf(voter) == "" && uint64(historyLen(a.t, a.host(voter), 1)) >= want
		})
	}
}
