package mesh_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/wire"
)

// verb is a kind of fault action.
type verb struct {
	takes string // see words; brackets mark optional arguments
	do    func(l *life, words []string) (undo func())
}

// deeds maps a plan's verbs to their actions. Each action returns a function that undoes it, or
// nil. WHO selects nodes: by ID, leader or follower (of the first app's lobby, if it has a leader),
// or all.
var deeds = map[string]verb{
	"kill":    {"WHO [PERCENT]", killed},
	"stop":    {"WHO", stopped},
	"drain":   {"WHO", drained},
	"cut":     {"WHO", func(l *life, w []string) func() { return l.without(w, simcluster.Cut) }},
	"deafen":  {"WHO", func(l *life, w []string) func() { return l.without(w, simcluster.Deafen) }},
	"mute":    {"WHO", func(l *life, w []string) func() { return l.without(w, mute) }},
	"flap":    {"WHO", func(l *life, w []string) func() { return l.without(w, simcluster.Flap) }},
	"noise":   {"NOISE…", noisy},
	"disk":    {"WHO HARM", damaged},
	"fill":    {"WHO SPACE", filled},
	"move":    {"ROOM REGION", moveRoom},
	"skew":    {"NODE DAYS", skewed},
	"sleep":   {"PERSON", func(l *life, w []string) func() { p := l.person(w); p.bye(); p.sleep(); return p.wake }},
	"lose":    {"PERSON", outOfReach},
	"roam":    {"PERSON NODE", roamed},
	"join":    {"GROUP PERSON", joined},
	"leave":   {"GROUP PERSON", left},
	"kick":    {"GROUP PERSON", kicked},
	"keep":    {"GROUP MESSAGES", keeps},
	"hold":    {"GROUP", held},
	"delete":  {"GROUP", deleted},
	"erase":   {"PERSON", erased},
	"flood":   {"ROOM", flooded},
	"bomb":    {"NODE", bombed},
	"elect":   {"", elected},
	"recover": {"", recovered},
	"whole":   {"", func(l *life, _ []string) func() { l.whole(); return nil }},

	"break":         {"REGION REGION", onPath(simcluster.Path.Break)},
	"break-one-way": {"REGION REGION", onPath(simcluster.Path.BreakOneWay)},
	"flap-path":     {"REGION REGION SECONDS", flappingPath},
	"lossy":         {"REGION REGION PERCENT", lossyPath},

	"readdress": {"WHO", readdressed},
	"clone":     {"WHO", cloned},

	"close":     {"REGION REGION", closeRegion},
	"open":      {"REGION", openRegion},
	"go-global": {"", goGlobal},

	"lose-servers": {"", serversOutOfReach},
}

// who resolves a WHO argument to node IDs.
func (l *life) who(word string) []string {
	switch word {
	case "all":
		return simcluster.All(l.Story)
	case "leader", "follower":
		lead := l.Leads()
		if lead == "" || word == "leader" {
			l.note("= %s", cmp.Or(lead, "nobody"))
			return slices.DeleteFunc([]string{lead}, func(id string) bool { return id == "" })
		}
		return simcluster.Others(simcluster.Nodes(lead))(l.Story)[:1]
	}
	return strings.Split(word, ",")
}

// kill WHO [KEEP]: nodes lose power; KEEP percent of unsynced data survives.
func killed(l *life, words []string) func() {
	keep := 0
	if len(words) > 1 {
		keep, _ = strconv.Atoi(words[1])
	}
	ids := l.up(l.who(words[0]))
	simcluster.Kill(simcluster.Nodes(ids...), keep)(l.Story)
	return func() { l.begin(ids) }
}

// up filters out the stopped nodes.
func (l *life) up(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return l.Nodes[id] == nil })
}

// begin starts the stopped nodes.
func (l *life) begin(ids []string) {
	for _, id := range ids {
		if l.Nodes[id] == nil {
			l.Start(id)
		}
	}
}

// stop WHO: nodes shut down on SIGTERM.
func stopped(l *life, words []string) func() {
	ids := l.up(l.who(words[0]))
	for _, id := range ids {
		l.Stop(id)
	}
	return func() { l.begin(ids) }
}

// drain WHO: nodes drain, as before an upgrade. They wait while rooms would be unavailable without
// them, until the operator gives up waiting.
func drained(l *life, words []string) func() {
	ids := l.up(l.who(words[0]))
	for _, id := range ids {
		if _, err := l.Asked(id, "node.drain", id); err != nil {
			l.note("%s does not go: %v", id, err)
		}
	}
	return func() {
		for _, id := range l.up(ids) {
			l.note("%s has not gone", id)
			l.Stop(id)
		}
		l.begin(ids)
	}
}

// reap records nodes that exited on their own, as drained nodes do.
func (l *life) reap() {
	for _, id := range l.Running() {
		switch err := l.Died(id, 0); {
		case errors.Is(err, consensus.ErrDamaged) && l.harmed[id]: // the operator follows the error's advice
			l.note("%s gets another disk: %v", id, err)
			l.Disks[id] = simdisk.New(l.Rng.Uint64())
			l.begin([]string{id})
		case err != nil:
			l.T.Errorf("seed %d: %s dies: %v", l.Seed, id, err)
		}
	}
}

// without partitions some nodes until undone; other partitions stay in effect.
func (l *life) without(words []string, how func(simcluster.Who) simcluster.Act) func() {
	ids := l.who(words[0])
	again := func() { how(simcluster.Nodes(ids...))(l.Story) }
	return l.cutting(again)
}

// cutting adds a partition to the active ones.
func (l *life) cutting(again func()) (heal func()) {
	l.cutted++
	n := l.cutted
	l.cuts[n] = again
	again()
	return func() {
		delete(l.cuts, n)
		l.Net.Heal()
		for _, again := range l.cuts {
			again()
		}
	}
}

// mute drops traffic from these nodes to the others, but not the reverse.
func mute(w simcluster.Who) simcluster.Act {
	return func(s *simcluster.Story) { simcluster.Deafen(simcluster.Others(w))(s) }
}

// noise loss=PERCENT jitter=TIME …: the network is degraded.
func noisy(l *life, words []string) func() {
	n, err := parseNoise(words)
	ok(l.T, err)
	l.noise = n
	l.Net.Make(n)
	return func() {
		if l.noise == n { // no other noise has started since
			l.Net.Make(simnet.Noise{})
		}
	}
}

// disk WHO HARM: nodes lose power and their disks are damaged before they restart. Nodes with
// pending messages are spared, because an accepted message is on only one disk.
func damaged(l *life, words []string) func() {
	if l.awaitsVoters() {
		return nil
	}
	ids := slices.DeleteFunc(l.up(l.who(words[0])), func(id string) bool {
		var kept []starling.PendingInfo
		return l.World.Ask(id, "pending", &kept) != nil || len(kept) > 0
	})
	simcluster.Kill(simcluster.Nodes(ids...), 0)(l.Story)
	l.did[words[1]] += len(ids)
	for _, id := range ids {
		l.damageFiles(id, words[1] == "empty")
		switch words[1] {
		case "truncate":
			l.harm(id, simdisk.Truncate{Files: "*.log", By: 3000})
		case "tear":
			l.harm(id, simdisk.Tear{Files: "*.log"})
		case "flip":
			l.harm(id, simdisk.Flip{Files: "*.log", At: -700, Bytes: 8})
		case "empty":
			l.Disks[id] = simdisk.New(l.Rng.Uint64())
		}
	}
	return func() { l.begin(ids) }
}

func (l *life) harm(id string, f simdisk.Fault) {
	l.harmed[id] = true
	if err := l.Disks[id].Inflict(f); err != nil {
		l.note("%s: %v", id, err)
	}
}

// move ROOM REGION: an operator moves a room of the first app.
func moveRoom(l *life, words []string) func() {
	l.Talk.Go(func() {
		if is, err := l.MoveTo(words[0], words[1]); err != nil || !is.Moved {
			l.note("%s does not move to %s: %v", words[0], words[1], err)
		}
	})
	return nil
}

func (l *life) person(words []string) *person {
	for _, p := range l.people {
		if p.name == words[0] {
			return p
		}
	}
	panic("a plan names nobody who is not there")
}

// lose PERSON: the user loses network coverage.
func outOfReach(l *life, words []string) func() {
	hosts := []string{l.person(words).host()}
	return l.cutting(func() { l.Net.Cut(hosts, l.Hosts(simcluster.All(l.Story))) })
}

// roam PERSON NODE: the user moves to the node's location.
func roamed(l *life, words []string) func() {
	l.person(words).travel(slices.Index(simcluster.All(l.Story), words[1]))
	return nil
}

// bomb NODE: a client sends a decompression bomb, which the node must not decompress.
func bombed(l *life, words []string) func() {
	at := slices.Index(simcluster.All(l.Story), words[0])
	ctx, cancel := context.WithTimeout(l.T.Context(), 10*time.Second)
	defer cancel()
	conn, err := l.RawTo(ctx, at)
	if err != nil {
		return nil // the node is down
	}
	defer func() { _ = conn.CloseWithError(0, "") }()
	s, err := conn.OpenStreamSync(ctx)
	if err != nil {
		return nil
	}
	const size = 3 << 20 // over the limit for clients, but not for nodes
	hello := &wire.Hello{Token: simcluster.TokenFor(l.T, l.Key, time.Hour), Agent: strings.Repeat("0", size)}
	_, _ = s.Write(new(wire.Packer).Append(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: hello}}))
	_ = s.SetReadDeadline(time.Now().Add(10 * time.Second))
	if f, err := wire.NewReader(s, wire.ClientFrame).Frame(); err == nil && f.GetError() == nil {
		l.Rec.Add(oracle.Measure{Who: words[0], What: "bytes in a frame of a client", Value: size, Limit: wire.ClientFrame, At: time.Now().UnixNano()})
	}
	return nil
}

// elect: the lobby's leader loses power, as does a node that just voted for its successor. The
// successor is then partitioned with its clients' messages, and the others restart and elect again.
// A node that forgets its vote could vote twice in a term, giving two histories the same terms.
func elected(l *life, _ []string) func() {
	old := l.Leads()
	if old == "" {
		return nil
	}
	group, err := l.Nodes[old].Node.GroupOf("demo", "lobby")
	ok(l.T, err)
	voters := l.up(l.Nodes[old].Node.VotersOf(group))
	killed(l, []string{old})
	next := ""
	for patience := time.Now().Add(10 * time.Second); next == "" && time.Now().Before(patience); time.Sleep(time.Millisecond) {
		next = l.Leads()
	}
	heal := func() {}
	if next != "" {
		heal = l.without([]string{next}, simcluster.Cut)
		voters = slices.DeleteFunc(voters, func(id string) bool { return id == next })
		killed(l, []string{strings.Join(voters, ",")})
	}
	l.begin(append(voters, old))
	return heal
}

// recover: two voters of the lobby's group are lost while the chat is idle, so the third has all
// entries, and an operator recovers the group without them. When they return they must have no
// effect.
func recovered(l *life, _ []string) func() {
	if l.awaitsVoters() {
		return nil
	}
	l.lastMiles(false)
	l.settled()
	l.lastMiles(true)
	time.Sleep(3 * time.Second)
	node := l.First()
	group, err := node.GroupOf("demo", "lobby")
	ok(l.T, err)
	lost := node.VotersOf(group)[1:]
	simcluster.Kill(simcluster.Nodes(lost...), 0)(l.Story)
	at := l.Running()[0]
	for _, g := range node.Directory().Groups() {
		id := fmt.Sprint(g.ID)
		if info, err := l.Recover(at, id); err == nil && len(info.Here) < info.Needed {
			l.Recovers(at, id)
			l.note("group %s goes on without %v", id, lost)
		}
	}
	l.talkAll()
	return func() {
		// Lost voters would continue if they reached each other but no node that knows of the recovery.
		l.Net.Heal()
		l.begin(simcluster.All(l.Story))
		time.Sleep(5 * time.Second)
		for _, again := range l.cuts {
			again()
		}
	}
}
