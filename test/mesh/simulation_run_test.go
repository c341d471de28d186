package mesh_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// life simulates hours of chat in a mesh under a plan: users who send, subscribe, sleep and roam,
// operator actions, and faults.
type life struct {
	*story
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
	logs     []line
	wholes   int
	timed    []timedMessage
	uploads  uploadLog
	epilogue func()       // if set, runs after the clients have left
	calms    atomic.Int64 // end of the activity burst, relative to the start

	erasureLeaves sync.Map // the memberships that an erasure itself has ended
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
	bubble(t, func(t *testing.T) {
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
	l.story = &story{
		rec:   rec,
		world: newWorld(t, p.nodes...), rng: mathrand.New(mathrand.NewPCG(p.seed, 4)),
		scenario: scenario{seed: p.seed, rooms: p.rooms()},
	}
	l.noLogs = !*worldLogs
	l.logs = theLogs(t, 1<<20, 20*time.Second)
	secret := make([]byte, 32)
	_, _ = rand.Read(secret)
	l.other = edge.Key{ID: "acme-1", App: "acme", Secret: secret}
	l.before = func(n *nodeSetup) { n.SnapshotEvery = 100 }
	if others := l.before; p.bucket != "" {
		l.useBucket(p.bucket)
		addBucket := l.before
		l.before = func(n *nodeSetup) { others(n); addBucket(n) }
	}
	for _, n := range l.peers {
		l.start(n.ID)
	}
	for i := range p.people {
		l.people = append(l.people, l.newPerson(i))
	}
	return l
}

// newPerson creates a user in one of the two apps, which use the same room names.
func (l *life) newPerson(i int) *person {
	p := &person{
		l: l, name: fmt.Sprint("u", i), key: l.key, at: i % len(l.peers), number: 100 + i,
		over: []string{client.QUIC, client.WebSocket}[i%2], mile: []simnet.Access{simnet.Wired, simnet.WiFi, simnet.Cellular, simnet.Satellite, {}}[i%5],
		accepts: i/2%2 == 0, heard: map[place]uint64{}, open: map[string]*said{},
		turns: map[place]int{}, marks: map[place]client.Event{}, reads: map[place]uint64{},
	}
	if i%3 == 2 {
		p.key = l.other
	}
	for k, room := range l.rooms {
		if k == 0 || (i+k)%2 == 0 {
			p.places = append(p.places, place{p.key.App, room})
		}
	}
	for _, name := range l.plan.groups {
		p.groups = append(p.groups, place{p.key.App, name})
	}
	return p
}

// run runs the plan, waits for open operations and reads the final state.
func (l *life) run() {
	time.Sleep(earliest) // nodes accept clients, so each user is on the intended node
	for _, p := range l.people {
		p.wake()
	}
	for i, p := range l.peers {
		l.readers = append(l.readers, reader{l.key.App, p.ID, l.dial("reader", i)}, reader{l.other.App, p.ID, l.dialOf(l.other, "reader", i)})
	}
	l.found()
	l.talkAll()
	for _, d := range append(l.plan.acts, deed{at: l.plan.length, words: []string{"whole"}}) {
		l.until(d.at)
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
	l.hush()
	for _, p := range l.people {
		p.sleep()
	}
	for _, r := range l.readers {
		_ = r.c.Close()
	}
	l.talk.Wait()
	for _, s := range l.stewards {
		_ = s.c.Close()
	}
	if l.epilogue != nil {
		l.epilogue()
	}
	l.stopAll()
}

// around lists the nodes by distance from the given one, nearest first.
func (l *life) around(at int) (nodes []int) {
	for i := range l.peers {
		nodes = append(nodes, (at+i)%len(l.peers))
	}
	return nodes
}

// talkAll makes all users send and poll until hush.
func (l *life) talkAll() {
	l.silent, l.hush = context.WithCancel(l.t.Context())
	for k, room := range l.rooms {
		for _, app := range []string{"demo", "acme"} {
			l.speak(place{app, room}, k)
		}
	}
	for app := range l.stewards {
		for _, name := range l.plan.groups {
			l.confer(place{app, name})
		}
	}
	for _, r := range l.readers {
		l.wonder(r)
	}
	l.uploadFiles()
	l.sendTimed()
}

// settled waits for all sends to finish and ends the test if they do not.
func (l *life) settled() {
	if l.quiet() {
		return
	}
	if *worldLogs {
		_ = pprof.Lookup("goroutine").WriteTo(os.Stdout, 2)
	}
	l.t.Fatalf("seed %d: sends or reads have no answer %v after everything is whole: %v", l.seed, openWithin, l.open())
}

// lastMiles gives users their own access links, or perfect ones: a bad link can stall for minutes.
func (l *life) lastMiles(own bool) {
	for _, p := range l.people {
		mile := simnet.Access{}
		if own {
			mile = p.mile
		}
		l.net.SetAccess(p.host(), mile)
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
	heal()(l.story)
	l.begin(all(l.story))
	for _, p := range l.people {
		p.wake()
	}
	l.lastMiles(false)
	healed := time.Now()
	time.Sleep(5 * time.Second)
	l.reap()
	l.settled()
	l.wholes++
	heads := map[place]uint64{}
	for _, r := range l.readers {
		for _, room := range l.rooms {
			at := place{r.app, room}
			all := l.exportOf(at, r.c, fmt.Sprint("export-", r.node, ".", l.wholes))
			l.gone(at, all)
			heads[at] = max(heads[at], headOf(all))
		}
	}
	tallies := l.count(heads)
	l.reachAll(heads)
	l.inboxes(tallies)
	l.even()
	l.checkFiles()
	l.checkTimed()
	time.Sleep(time.Until(healed.Add(headWithin + time.Second))) // background work is due by then
	l.rec.Add(oracle.Whole{From: healed.UnixNano(), Until: time.Now().UnixNano(), Ends: headWithin, Reaches: headWithin})
	if *worldSeed != 0 { // nothing else runs in this process; about ten goroutines per node are transient
		now := float64(runtime.NumGoroutine())
		l.rec.Add(oracle.Measure{Who: "world", What: "goroutines", Value: now, Limit: float64(20 * len(l.peers)), At: time.Now().UnixNano(), Idle: true})
	}
	l.lastMiles(true)
	l.talkAll()
}

// reachAll waits until every subscriber has reached the head of its room.
func (l *life) reachAll(heads map[place]uint64) {
	var behind []string
	for deadline := time.Now().Add(headWithin); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		behind = nil
		for _, p := range l.people {
			p.mu.Lock()
			for at, head := range heads {
				if (slices.Contains(p.places, at) || p.isIn(at)) && p.heard[at] < head {
					behind = append(behind, fmt.Sprintf("%s at %d of %d of %s", p.name, p.heard[at], head, at.room))
				}
			}
			p.mu.Unlock()
		}
		if behind == nil {
			return
		}
	}
	l.t.Errorf("seed %d: %v after the last send: %v", l.seed, headWithin, behind)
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
func (l *life) speak(at place, slow int) {
	rng := mathrand.New(mathrand.NewPCG(l.seed, l.rng.Uint64()))
	var here []*person
	for _, p := range l.people {
		if slices.Contains(p.places, at) {
			here = append(here, p)
		}
	}
	if len(here) == 0 {
		return
	}
	l.talk.Go(func() {
		for i := rng.IntN(len(l.logs)); l.silent.Err() == nil; i++ {
			x, next := l.logs[i%len(l.logs)], l.logs[(i+1)%len(l.logs)]
			first := regionOf(x.from, len(here))
			for k := range here {
				if p := here[(first+k)%len(here)]; p.say(at, x.text) {
					for n := rng.IntN(100); n < 10; n++ { // an occasional burst
						p.say(at, x.text)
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
			pause := max(0, next.at-x.at) * time.Duration(1+slow*3) / 4
			if l.excited() {
				pause /= 5
			}
			rest(l.silent, min(pause, 30*time.Second))
		}
	})
}

// wonder polls the current head of each room in turn.
func (l *life) wonder(r reader) {
	rng := mathrand.New(mathrand.NewPCG(l.seed, l.rng.Uint64()))
	l.talk.Go(func() {
		for l.silent.Err() == nil {
			room := l.rooms[rng.IntN(len(l.rooms))]
			read := oracle.Read{Observer: "reader-" + r.node, App: r.app, Room: room, Linearizable: true, Call: time.Now().UnixNano()}
			if page, err := r.c.History(l.silent, room, 1<<40, 1, client.Linearizable()); err == nil {
				read.Head, read.Return = page.Head, time.Now().UnixNano()
				l.rec.Add(read)
			}
			pause := time.Duration(500+rng.IntN(2000)) * time.Millisecond
			if l.excited() {
				pause /= 20
			}
			rest(l.silent, pause)
		}
	})
}
