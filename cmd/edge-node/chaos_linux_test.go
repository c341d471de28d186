//go:build e2e

package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// chaos is a mesh to which everything happens at once, at random, while many chat.
type chaos struct {
	*judged
	lan     *lan               // nil: all nodes are on this machine's loopback interface
	detours map[string]*detour // by the nodes to which they lead
	small   string             // the node with a small disk, "" = none
	memory  memoryGroup        // that has hardly any
	able    map[need]bool      // what may be done here
	guests  []*guest
	came    atomic.Int64
	counts  map[string]int
	ending  map[string]int // the processes that were killed or told to end last, by their nodes
	drained []string
	made    int // files and tables of rules
	healed  []time.Duration
}

// insideOf names the network in which a test runs again, as a process of its own.
const insideOf = "EDGE_NODE_TEST_NETWORK"

// TestChaos does all kinds of harm to the nodes of a mesh, mixed and at random, while people
// come over QUIC and WebSocket, talk in the rooms of two apps, and go. After each round
// everything heals, and the judge looks at all that anybody saw. The long form has a
// hundred guests and takes ten minutes. STARLING_SEED brings the same harm again.
func TestChaos(t *testing.T) {
	t.Parallel()
	nodes, guests, round, rounds := []string{"fra-1", "fra-2", "fra-3"}, 24, 8*time.Second, time.Duration(0)
	if os.Getenv("STARLING_LONG") != "" {
		nodes, guests, round, rounds = append(nodes, "fra-4", "fra-5"), 100, 40*time.Second, 10*time.Minute
	}
	var network *lan
	if os.Geteuid() == 0 {
		if network = inside(t); network == nil {
			machines := map[string][]int{"people": {200}}
			for i, n := range nodes {
				machines[n] = []int{i + 1}
			}
			newLAN(t, machines).again("people")
			return
		}
	}
	seed := testseed.Get(t)
	c := newChaos(t, network, nodes, seed)
	c.invite(guests)
	began := time.Now()
	past := map[string]*oracle.History{}
	var h *oracle.History
	for n := 0; !t.Failed() && (n == 0 || time.Since(began) < rounds); n++ {
		place := fmt.Sprintf("at-%d/", n)
		c.enter(place+"lobby", place+"kitchen", place+"garden")
		c.rng = rand.New(rand.NewPCG(seed, uint64(n)))
		c.tell("round %d of seed %d", n, seed)
		c.round(plan(c.rng, c.names(), c.small, c.able, round))
		h = c.judgeAll()
		past[place] = &oracle.History{Sends: h.Sends, Reads: h.Reads}
	}
	c.readAgain(past)
	acked, reads := count(past)
	slices.Sort(c.healed)
	c.tell("chaos: %v, seed %d: %d guests stayed %d times; %d sends acked, %d reads up to date, %s; %s; all send again %v after the end (median), %v (longest)",
		time.Since(began).Round(time.Second), seed, guests, c.came.Load(), acked, reads, c.counted(), map[bool]string{true: "VIOLATIONS, see above", false: "0 violations"}[t.Failed()], c.healed[len(c.healed)/2].Round(time.Millisecond), c.healed[len(c.healed)-1].Round(time.Millisecond))
	if !t.Failed() {
		refuses(t, h)
	}
}

// inside returns the network in which this process was started to run the test, nil if it was not.
func inside(t *testing.T) *lan {
	name := os.Getenv(insideOf)
	if name == "" {
		return nil
	}
	return &lan{t: t, home: t.TempDir(), dir: t.TempDir(), name: name, machine: map[string]string{}}
}

// again runs the test once more, as a process on a machine of the network, and lets that
// decide.
func (n *lan) again(machine string) {
	n.t.Helper()
	self, err := os.Executable()
	if err != nil {
		n.t.Fatal(err)
	}
	args := []string{"--net=" + filepath.Join("/run/netns", n.ns(machine)), self, "-test.run", "^" + n.t.Name() + "$", "-test.v", "-test.count", "1"}
	if deadline, ok := n.t.Deadline(); ok {
		args = append(args, "-test.timeout", (time.Until(deadline) - 5*time.Second).String())
	}
	cmd := exec.CommandContext(n.t.Context(), "nsenter", args...)
	cmd.Env = append(os.Environ(), insideOf+"="+n.name)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // the system kills it when this thread ends
	defer runtime.UnlockOSThread()
	out := &heard{also: os.Stdout}
	if os.Getenv("STARLING_LONG") == "" {
		out.also = new(strings.Builder)
	}
	cmd.Stdout, cmd.Stderr = out, out
	err = cmd.Run()
	if said := out.String(); err != nil || !strings.Contains(said, "--- PASS: "+n.t.Name()) {
		n.t.Fatalf("%v\n%s", err, said)
	}
	for _, line := range regexp.MustCompile(`(?m)^ +chaos_linux_test.go:\d+: (.*)$`).FindAllStringSubmatch(out.String(), -1) {
		n.t.Log(line[1])
	}
}

func newChaos(t *testing.T, network *lan, nodes []string, seed uint64) *chaos {
	t.Helper()
	data := t.TempDir()
	c := &chaos{lan: network, detours: map[string]*detour{}, counts: map[string]int{}, ending: map[string]int{}, able: map[need]bool{nothing: true}}
	if network != nil {
		c.small = nodes[len(nodes)-1]
		smallDisk(t, filepath.Join(data, c.small), "400m")
		c.able = map[need]bool{nothing: true, root: true, ownDisk: true, ownNetwork: true}
	}
	var memory bool
	if network != nil {
		c.memory, memory = newMemoryGroup(t, "chaos", 64<<20)
		c.able[cgroup] = memory
	}
	c.judged = judgeMesh(t, machines{network: network, nodes: len(nodes)}.run(t, data), data, seed)
	c.pause = time.Second
	for _, n := range c.Nodes {
		c.detours[n.ID] = newDetour(t, n.QUIC)
	}
	c.readers[otherApp] = c.dial(otherApp, "reader", c.Nodes[0].QUIC, c.Nodes[1].QUIC, c.Nodes[2].QUIC)
	return c
}

// invite names the guests: half of them come over WebSocket, a third over ways that can be
// slow, and half of them read.
func (c *chaos) invite(n int) {
	for i := range n {
		g := &guest{
			judged: c.judged, rng: rand.New(rand.NewPCG(c.rng.Uint64(), 3)), app: []string{cli.DevApp, otherApp}[i%2], user: fmt.Sprint("guest-", i/2),
			transport: []string{client.QUIC, client.WebSocket}[i/2%2], reads: i/4%2 == 0, pause: 2 * time.Second, seen: map[string]uint64{}, came: &c.came,
		}
		for _, node := range c.Nodes {
			addr := node.QUIC
			if i%3 == 0 {
				addr = c.detours[node.ID].addr
			}
			g.addrs = append(g.addrs, addr)
		}
		c.guests = append(c.guests, g)
	}
}

// tell says what happens; where a long form runs that is seen at once.
func (c *chaos) tell(format string, args ...any) {
	c.t.Helper()
	c.t.Logf(format, args...)
}

// round does harm while all talk, heals it, and waits until everybody can send again.
func (c *chaos) round(harms []harm) {
	c.pardon()
	c.talk()
	for _, g := range c.guests {
		c.talks.Go(func() { g.live(c.silent) })
	}
	c.flows(time.Now())
	type healing struct {
		due  time.Duration
		heal func()
		of   harm
	}
	var open []healing
	began := time.Now()
	for len(harms) > 0 || len(open) > 0 {
		if len(open) > 0 && (len(harms) == 0 || open[0].due <= harms[0].at) {
			passes(c.t.Context(), time.Until(began.Add(open[0].due)))
			open[0].heal()
			open = open[1:]
			continue
		}
		h := harms[0]
		harms = harms[1:]
		passes(c.t.Context(), time.Until(began.Add(h.at)))
		c.tell("%5.1fs %v", time.Since(began).Seconds(), h)
		c.counts[h.count] += c.running(h.nodes)
		if h.ends {
			c.excuse(h.nodes)
		}
		if heal := h.do(c, h); heal != nil {
			open = append(open, healing{h.at + h.lasts, heal, h})
			slices.SortStableFunc(open, func(a, b healing) int { return cmp.Compare(a.due, b.due) })
		}
	}
	whole := time.Now()
	c.served()
	c.allBack()
	took := c.flows(whole)
	c.healed = append(c.healed, took)
	c.tell("%5.1fs whole again; everyone sends after %v", whole.Sub(began).Seconds(), took.Round(time.Millisecond))
}

// excuse lets nodes end from now on.
func (c *chaos) excuse(nodes []string) {
	c.lives.mu.Lock()
	defer c.lives.mu.Unlock()
	if c.mayEnd == nil {
		c.mayEnd = map[string]bool{}
	}
	for _, n := range nodes {
		c.mayEnd[n] = true
	}
}

// running counts those nodes that run.
func (c *chaos) running(nodes []string) (n int) {
	for _, node := range nodes {
		if pid := c.pid(node); pid > 0 && pid != c.ending[node] {
			n++
		}
	}
	return n
}

// allBack waits until all nodes run.
func (c *chaos) allBack() {
	c.t.Helper()
	waitFor(c.t, "process of each node", func() bool { return c.running(c.names()) == len(c.Nodes) })
}

// judgeAll judges both apps.
func (c *chaos) judgeAll() *oracle.History {
	c.t.Helper()
	c.quiet()
	for _, room := range c.rooms {
		c.export(c.rec, c.readers[otherApp], "export-"+otherApp, otherApp, room)
	}
	h := c.judge()
	seen := 0
	for range h.Seen() {
		seen++
	}
	c.tell("%d sends, %d events seen, %d reads", len(h.Sends), seen, len(h.Reads))
	return h
}

// counted says what was done how often.
func (c *chaos) counted() string {
	var all []string
	for _, what := range slices.Sorted(maps.Keys(c.counts)) {
		all = append(all, fmt.Sprint(c.counts[what], " ", what))
	}
	return strings.Join(all, ", ")
}

// smallDisk gives a folder a disk of its own.
func smallDisk(t *testing.T, dir, size string) {
	t.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
}
