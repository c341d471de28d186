//go:build e2e

package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
)

// kills is how often processes are killed, and how long people stay in the
// same rooms meanwhile: what is judged after each round begins there.
type kills struct {
	rounds, stay int
	args         []string // of dev
}

// TestFault01Kills kills some processes of a mesh, or all, again and again while
// people chat. After each round all that was acked is there, once and in
// order, and all replicas are equal. The long form is of three regions and of
// as many of its 200 rounds as the time for tests allows.
func TestFault01Kills(t *testing.T) {
	t.Parallel()
	k := kills{rounds: 3, stay: 3, args: []string{"--regions", "fra", "--nodes", "3"}}
	if os.Getenv("STARLING_LONG") != "" {
		k = kills{rounds: 200, stay: 10}
	}
	j := judgedMesh(t, k.args...)
	j.pause = 40 * time.Millisecond // so that much is on its way when a process dies
	began := time.Now()
	var h *oracle.History
	past := map[string]*oracle.History{} // what was sent and asked, by the rooms of that time
	var healed []time.Duration
	done := 0
	for ; done < k.rounds && !t.Failed() && !nearlyOver(t); done++ {
		if done%k.stay == 0 {
			place := fmt.Sprintf("at-%d/", done)
			j.enter(place+"lobby", place+"kitchen", place+"garden")
		}
		healed = append(healed, j.round(1+done%len(j.Nodes)))
		h = j.judge()
		past[j.rooms[0]] = &oracle.History{Sends: h.Sends, Reads: h.Reads}
		if (done+1)%5 == 0 {
			acked, reads := count(past)
			progress(t, "%d of %d rounds, %d acked, %d reads, %v", done+1, k.rounds, acked, reads, time.Since(began).Round(time.Second))
		}
	}
	j.readAgain(past)
	slices.Sort(healed)
	acked, reads := count(past)
	progress(t, "kills: %d of %d rounds, %d kills, %d sends acked, all stored once and in order, %d reads up to date, replicas equal; everyone sends again after %v (median), %v (longest); %v",
		done, k.rounds, sum(j.struck), acked, reads, healed[len(healed)/2].Round(time.Millisecond), healed[len(healed)-1].Round(time.Millisecond), time.Since(began).Round(time.Second))
	if !t.Failed() {
		refuses(t, h)
	}
}

// progress says something at once where a long form is watched.
func progress(t *testing.T, format string, args ...any) {
	t.Logf(format, args...)
	if os.Getenv("STARLING_LONG") != "" && !t.Failed() {
		fmt.Printf(format+"\n", args...)
	}
}

// nearlyOver reports whether the tests must end soon, with those still to come.
func nearlyOver(t *testing.T) bool {
	deadline, ok := t.Deadline()
	return ok && time.Until(deadline) < 3*time.Minute
}

// count counts the acked sends, and the reads that had to be up to date.
func count(past map[string]*oracle.History) (acked, reads int) {
	for _, h := range past {
		reads += len(h.Reads)
		for _, s := range h.Sends {
			if s.Outcome == oracle.Acked {
				acked++
			}
		}
	}
	return acked, reads
}

func sum(m map[string]int) (n int) {
	for _, x := range m {
		n += x
	}
	return n
}

// round kills so many nodes at a moment of a talk, some of them once more when
// they have hardly begun again, and returns after how long everyone has the
// ack of a send that began after the first kill.
func (j *judged) round(victims int) time.Duration {
	j.talk()
	j.flows(time.Now())
	passes(j.t.Context(), below(j.rng, 300*time.Millisecond))
	nodes := j.names()
	j.rng.Shuffle(len(nodes), func(a, b int) { nodes[a], nodes[b] = nodes[b], nodes[a] })
	struck := time.Now()
	j.strike(j.t, os.Kill, nodes[:victims]...)
	j.back(j.t)
	if j.rng.IntN(4) == 0 {
		passes(j.t.Context(), below(j.rng, 500*time.Millisecond))
		j.strike(j.t, os.Kill, nodes[0])
		j.back(j.t)
	}
	return j.flows(struck)
}

// readAgain reads all rooms that there ever were, and judges once more.
func (j *judged) readAgain(past map[string]*oracle.History) {
	for _, name := range slices.Sorted(maps.Keys(past)) {
		h := past[name]
		rec := new(oracle.Recorder)
		type place struct{ app, room string }
		places := map[place]bool{}
		for _, s := range h.Sends {
			rec.Add(s)
			places[place{s.App, s.Room}] = true
		}
		for at := range places {
			j.export(rec, j.readers[at.app], "last", at.app, at.room)
		}
		if found := oracle.Check(rec.History()); len(found) > 0 {
			j.t.Errorf("at the end\n%s", oracle.Report(found))
		}
	}
}

// doctored is a history whose events can be changed before they are added.
type doctored struct {
	oracle.History
	seen []oracle.Seen
}

// fromTheFirst is what those saw who have seen a room from its first event on.
func fromTheFirst(h *oracle.History) (seen []oracle.Seen) {
	began := map[[3]string]bool{}
	for e := range h.Seen() {
		who := [3]string{e.Observer, e.App, e.Room}
		began[who] = began[who] || e.Seq == 1
		if began[who] {
			seen = append(seen, e)
		}
	}
	return seen
}

// refuses doctors a history that was found to be sound: the judge must tell.
func refuses(t *testing.T, sound *oracle.History) {
	next := 0
	some := slices.IndexFunc(sound.Sends, func(x oracle.Send) bool {
		if x.Outcome != oracle.Acked || x.N != 3 {
			return false
		}
		next = slices.IndexFunc(sound.Sends, func(s oracle.Send) bool {
			return s.Outcome == oracle.Acked && s.App == x.App && s.User == x.User && s.Device == x.Device && s.Room == x.Room && s.N == x.N+1
		})
		return next >= 0 // who sends seldom may have gone by then
	})
	acked, after := sound.Sends[some], sound.Sends[next]
	for _, x := range []struct {
		name   string
		rule   oracle.Rule
		doctor func(h *doctored)
	}{
		{"an acked event is gone", oracle.Stored, func(h *doctored) {
			h.seen = slices.DeleteFunc(h.seen, func(e oracle.Seen) bool { return e.ID == acked.ID })
		}},
		{"an event is stored twice", oracle.Once, func(h *doctored) {
			for i, e := range h.seen {
				if e.ID == after.ID {
					h.seen[i].ID, h.seen[i].Hash = acked.ID, acked.Hash
				}
			}
		}},
		{"two sends of a device changed places", oracle.DeviceOrder, func(h *doctored) {
			h.Sends[some].Seq, h.Sends[next].Seq = after.Seq, acked.Seq
			for i, e := range h.seen {
				switch e.ID {
				case acked.ID:
					h.seen[i].ID, h.seen[i].Hash = after.ID, after.Hash
				case after.ID:
					h.seen[i].ID, h.seen[i].Hash = acked.ID, acked.Hash
				}
			}
		}},
		{"a follower saw another event", oracle.OneOrder, func(h *doctored) { h.seen[0].Hash++ }},
		{"a follower missed an event", oracle.Dense, func(h *doctored) { h.seen = h.seen[1:] }},
		{"a read answers from the past", oracle.RealTime, func(h *doctored) {
			last := h.Reads[len(h.Reads)-1]
			last.Call, last.Return, last.Head, last.Complete = last.Return+1, last.Return+2, acked.Seq, false
			h.Reads = append(h.Reads, last)
		}},
		{"a rejected send is seen", oracle.Never, func(h *doctored) { h.Sends[some].Outcome = oracle.Rejected }},
		{"somebody else's words", oracle.NoInvention, func(h *doctored) { h.Sends = slices.Delete(h.Sends, some, some+1) }},
		{"a replica differs", oracle.SameState, func(h *doctored) { h.States[0].Hash++ }},
	} {
		t.Run(x.name, func(t *testing.T) {
			h := &doctored{seen: fromTheFirst(sound)}
			h.Sends, h.Reads, h.States = slices.Clone(sound.Sends), slices.Clone(sound.Reads), slices.Clone(sound.States)
			x.doctor(h)
			for _, e := range h.seen {
				h.Add(e)
			}
			if found := oracle.Check(&h.History, x.rule); len(found) == 0 || found[0].Undecided {
				t.Errorf("it is not refused: %v", found)
			}
		})
	}
}
