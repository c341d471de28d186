package mesh_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"runtime/pprof"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// life simulates hours of chat in a mesh under a plan: users who send, subscribe, sleep and roam,
// operator actions, and faults.
type life struct {
	*simcluster.Story
	plan     plan
	people   []*person
	readers  []reader
	stewards map[string]*steward // by app, if there are groups
	over     sync.Map            // deleted groups, by place
	holds    map[string]bool     // groups on hold
	erased   sync.Map            // time up to which a user's messages are erased, by place{app, user}
	began    time.Time
	undo     []undoing
	cuts     map[int]func()
	cutted   int
	noise    simnet.Noise    // the most recent noise
	harmed   map[string]bool // nodes whose disks were damaged
	did      map[string]int
	logs     []simcluster.Line
	wholes   int
	baseline int // goroutines when the world was first idle
	timed    []timedMessage
	uploads  uploadLog
	epilogue func()       // if set, runs after the clients have left
	calms    atomic.Int64 // end of the activity burst, relative to the start

	erasureLeaves sync.Map          // the memberships that an erasure itself has ended
	floods        sync.Map          // the flooded rooms, by place
	revokedUntil  atomic.Int64      // Unix ms; see noteRevocation
	lastGroups    map[string]uint32 // where checkPlaces last saw each room

	early           earlyLog
	regions         regionLog
	newRooms        newRoomLog
	hadFullStrength bool // see awaitsVoters
}

// reader reads an app's rooms from one node, regardless of that node's faults.
type reader struct {
	app, node string
	c         *client.Client
}

// excitement is how long users send and read more often after an action, when bugs are most likely
// to show.
const excitement = 4 * time.Second

func (l *life) excited() bool { return int64(time.Since(l.began)) < l.calms.Load() }

// undoing is the scheduled end of an action.
type undoing struct {
	at   time.Duration
	what string
	do   func()
}

// note logs one compact line about the simulation's progress.
func (l *life) note(format string, args ...any) {
	if testing.Verbose() {
		fmt.Printf("%9.3fs %s\n", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
	}
}

// live runs a plan in a synctest bubble and returns the oracle's findings.
func live(t *testing.T, p plan) ([]oracle.Finding, map[string]int) {
	rec, did := &oracle.Recorder{}, map[string]int{}
	simcluster.Bubble(t, func(t *testing.T) {
		simnet.AdvanceClock(t)
		newLife(t, p, rec, did).run()
	})
	h := rec.History()
	for _, s := range h.Sends {
		did["sends"]++
		did[string(s.Outcome)]++
	}
	for range h.Seen() {
		did["seen"]++
	}
	return oracle.Check(h), did
}

func newLife(t *testing.T, p plan, rec *oracle.Recorder, did map[string]int) *life {
	l := &life{plan: p, began: time.Now(), cuts: map[int]func(){}, harmed: map[string]bool{}, holds: map[string]bool{}, did: did}
	l.Story = &simcluster.Story{
		Rec:   rec,
		World: simcluster.NewWorld(t, p.nodes...), Rng: mathrand.New(mathrand.NewPCG(p.seed, 4)),
		Scenario: simcluster.Scenario{Seed: p.seed, Rooms: p.rooms()},
	}
	l.NoLogs, l.lastGroups = !*worldLogs, map[string]uint32{}
	l.logs = simcluster.TheLogs(t, 1<<20, 20*time.Second)
	secret := make([]byte, 32)
	_, _ = rand.Read(secret)
	l.Other = edge.Key{ID: "acme-1", App: "acme", Secret: secret}
	l.Before = func(n *simcluster.NodeSetup) {
		n.SnapshotEvery, n.Config.Survive = 100, cmp.Or(p.survive, n.Config.Survive)
		l.setLocality(n)
	}
	if others := l.Before; p.bucket != "" {
		l.UseBucket(p.bucket)
		addBucket := l.Before
		l.Before = func(n *simcluster.NodeSetup) { others(n); addBucket(n) }
	}
	for _, n := range l.Peers {
		l.Start(n.ID)
	}
	for i := range p.people {
		l.people = append(l.people, l.newPerson(i))
	}
	return l
}

// newPerson creates a user in one of the two apps, which use the same room names.
func (l *life) newPerson(i int) *person {
	p := &person{
		l: l, name: fmt.Sprint("u", i), key: l.Key, at: i % len(l.Peers), number: 100 + i,
		over: []string{client.QUIC, client.WebSocket}[i%2], mile: []simnet.Access{simnet.Wired, simnet.WiFi, simnet.Cellular, simnet.Satellite, {}}[i%5],
		accepts: i/2%2 == 0, heard: map[simcluster.Place]uint64{}, open: map[string]*said{},
		turns: map[simcluster.Place]int{}, marks: map[simcluster.Place]client.Event{}, reads: map[simcluster.Place]uint64{},
	}
	if i%3 == 2 {
		p.key = l.Other
	}
	for k, room := range l.Rooms {
		if k == 0 || (i+k)%2 == 0 {
			p.places = append(p.places, simcluster.Place{App: p.key.App, Room: room})
		}
	}
	for _, name := range l.plan.groups {
		p.groups = append(p.groups, simcluster.Place{App: p.key.App, Room: name})
	}
	return p
}

// run runs the plan, waits for open operations and reads the final state.
func (l *life) run() {
	time.Sleep(earliest) // nodes accept clients, so each user is on the intended node
	l.putLocalityRule()
	for _, p := range l.people {
		p.wake()
	}
	for i, p := range l.Peers {
		l.readers = append(l.readers, reader{l.Key.App, p.ID, l.Dial("reader", i)}, reader{l.Other.App, p.ID, l.DialOf(l.Other, "reader", i)})
	}
	l.found()
	l.talkAll()
	for _, d := range append(l.plan.acts, deed{at: l.plan.length, words: []string{"whole"}}) {
		l.until(d.at)
		l.checkPlaces()
		l.note("%v", d)
		l.did[d.words[0]]++
		if !slices.Contains([]string{"sleep", "lose", "roam", "join", "leave", "kick", "keep", "hold", "erase"}, d.words[0]) {
			l.calms.Store(int64(d.at + excitement))
		}
		if undo := deeds[d.words[0]].do(l, d.words[1:]); undo != nil && d.lasts > 0 {
			l.undo = append(l.undo, undoing{d.at + d.lasts, d.String(), undo})
			slices.SortStableFunc(l.undo, func(a, b undoing) int { return cmp.Compare(a.at, b.at) })
		}
	}
	l.Hush()
	for _, p := range l.people {
		p.sleep()
	}
	for _, r := range l.readers {
		_ = r.c.Close()
	}
	l.Talk.Wait()
	l.checkEarlyCopies()
	for _, s := range l.stewards {
		_ = s.c.Close()
	}
	if l.epilogue != nil {
		l.epilogue()
	}
	l.StopAll()
}

// around lists the nodes by distance from the given one, nearest first.
func (l *life) around(at int) (nodes []int) {
	for i := range l.Peers {
		nodes = append(nodes, (at+i)%len(l.Peers))
	}
	return nodes
}

// talkAll makes all users send and poll until hush.
func (l *life) talkAll() {
	l.Silent, l.Hush = context.WithCancel(l.T.Context())
	for k, room := range l.Rooms {
		for _, app := range []string{"demo", "acme"} {
			l.speak(simcluster.Place{App: app, Room: room}, k)
		}
	}
	for app := range l.stewards {
		for _, name := range l.plan.groups {
			l.confer(simcluster.Place{App: app, Room: name})
		}
	}
	for _, r := range l.readers {
		l.wonder(r)
	}
	l.uploadFiles()
	l.sendTimed()
	l.createRooms()
}

// settled waits for all sends to finish and ends the test if they do not.
func (l *life) settled() {
	if l.Quiet() {
		return
	}
	if *worldLogs {
		_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 2)
	}
	l.T.Fatalf("seed %d: sends or reads have no answer %v after everything is whole: %v", l.Seed, simcluster.OpenWithin, l.open())
}

// lastMiles gives users their own access links, or perfect ones: a bad link can stall for minutes.
func (l *life) lastMiles(own bool) {
	for _, p := range l.people {
		mile := simnet.Access{}
		if own {
			mile = p.mile
		}
		l.Net.SetAccess(p.host(), mile)
	}
}

// open returns the IDs of unfinished sends.
func (l *life) open() (ids []string) {
	for _, p := range l.people {
		p.mu.Lock()
		ids = slices.AppendSeq(ids, maps.Keys(p.open))
		p.mu.Unlock()
	}
	return ids
}

// whole heals all faults and requires recovery within the deadlines: sends have a response,
// subscribers are caught up and replicas are equal. Then the chat resumes.
func (l *life) whole() {
	for _, u := range l.undo {
		l.reap()
		u.do()
	}
	l.undo = nil
	clear(l.cuts)
	simcluster.Heal()(l.Story)
	l.begin(simcluster.All(l.Story))
	for _, p := range l.people {
		p.wake()
	}
	l.lastMiles(false)
	time.Sleep(time.Until(time.UnixMilli(l.revokedUntil.Load()))) // see noteRevocation
	healed := time.Now()
	time.Sleep(5 * time.Second)
	l.reap()
	l.settled()
	l.checkLevel()
	l.wholes++
	heads := map[simcluster.Place]uint64{}
	for _, r := range l.readers {
		for _, room := range l.Rooms {
			at := simcluster.Place{App: r.app, Room: room}
			all := l.ExportOf(at, r.c, fmt.Sprint("export-", r.node, ".", l.wholes))
			l.gone(at, all)
			heads[at] = max(heads[at], simcluster.HeadOf(all))
		}
	}
	tallies := l.count(heads)
	l.reachAll(heads)
	l.inboxes(tallies)
	l.checkNewRooms()
	l.checkRegions()
	l.Even()
	l.checkFiles()
	l.checkTimed()
	time.Sleep(time.Until(healed.Add(simcluster.HeadWithin + time.Second))) // background work is due by then
	l.Rec.Add(oracle.Whole{From: healed.UnixNano(), Until: time.Now().UnixNano(), Ends: simcluster.HeadWithin, Reaches: simcluster.HeadWithin})
	if *worldSeed != 0 { // nothing else runs in this process
		l.countGoroutines()
	}
	l.lastMiles(true)
	l.talkAll()
}

// until advances time and undoes the actions that have expired by then.
func (l *life) until(at time.Duration) {
	for len(l.undo) > 0 && l.undo[0].at <= at {
		u := l.undo[0]
		l.undo = l.undo[1:]
		time.Sleep(u.at - time.Since(l.began))
		l.reap()
		l.note("over: %s", u.what)
		u.do()
	}
	time.Sleep(at - time.Since(l.began))
	l.reap()
}

// speak replays a chat log in a room with its original timing. Each name in the log maps to a
// subscriber; another user sends for one who is asleep.
func (l *life) speak(at simcluster.Place, slow int) {
	rng := mathrand.New(mathrand.NewPCG(l.Seed, l.Rng.Uint64()))
	var here []*person
	for _, p := range l.people {
		if slices.Contains(p.places, at) {
			here = append(here, p)
		}
	}
	if len(here) == 0 {
		return
	}
	l.Talk.Go(func() {
		for i := rng.IntN(len(l.logs)); l.Silent.Err() == nil; i++ {
			x, next := l.logs[i%len(l.logs)], l.logs[(i+1)%len(l.logs)]
			first := simcluster.RegionOf(x.From, len(here))
			for k := range here {
				if p := here[(first+k)%len(here)]; p.say(at, x.Text) {
					for n := rng.IntN(100); n < 10; n++ { // an occasional burst
						p.say(at, x.Text)
					}
					break
				}
			}
			if rng.IntN(50) == 0 {
				here[rng.IntN(len(here))].repeat(rng)
			}
			if rng.IntN(15) == 0 {
				here[rng.IntN(len(here))].amend(rng)
			}
			pause := max(0, next.At-x.At) * time.Duration(1+slow*3) / 4
			if l.excited() {
				pause /= 5
			}
			if _, flooded := l.floods.Load(at); flooded {
				pause = floodPause
			}
			simcluster.Rest(l.Silent, min(pause, 30*time.Second))
		}
	})
}

// wonder polls the current head of each room in turn.
func (l *life) wonder(r reader) {
	rng := mathrand.New(mathrand.NewPCG(l.Seed, l.Rng.Uint64()))
	l.Talk.Go(func() {
		for l.Silent.Err() == nil {
			room := l.Rooms[rng.IntN(len(l.Rooms))]
			read := oracle.Read{Observer: "reader-" + r.node, App: r.app, Room: room, Linearizable: true, Call: time.Now().UnixNano()}
			if page, err := r.c.History(l.Silent, room, 1<<40, 1, client.Linearizable()); err == nil {
				read.Head, read.Return = page.Head, time.Now().UnixNano()
				l.Rec.Add(read)
			}
			pause := time.Duration(500+rng.IntN(2000)) * time.Millisecond
			if l.excited() {
				pause /= 20
			}
			simcluster.Rest(l.Silent, pause)
		}
	})
}
