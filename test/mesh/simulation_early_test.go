package mesh_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// An earlySight is an early copy that a user has got.
type earlySight struct {
	simcluster.Place
	reader, sender, id string
	hash               uint64 // of the text
}

// earlyLog holds the time, in Unix nanoseconds, at which each copy first came.
type earlyLog struct {
	mu    sync.Mutex
	first map[earlySight]int64
}

// earlyOptions makes three of four users ask for early copies, and record them.
func (p *person) earlyOptions(at simcluster.Place) []client.FollowOption {
	if p.number%4 == 3 {
		return nil
	}
	log := &p.l.early
	return []client.FollowOption{client.WithEarly(func(copies []client.Event) {
		log.mu.Lock()
		defer log.mu.Unlock()
		if log.first == nil {
			log.first = map[earlySight]int64{}
		}
		for _, e := range copies {
			if s := (earlySight{at, p.name, e.User, e.ID, oracle.Sum(e.Content)}); log.first[s] == 0 {
				log.first[s] = time.Now().UnixNano()
			}
		}
	})}
}

// checkEarlyCopies runs once all sends have ended.
func (l *life) checkEarlyCopies() {
	l.early.mu.Lock()
	defer l.early.mu.Unlock()
	l.did["early copies"] = len(l.early.first)
	for _, problem := range earlyProblems(l.early.first, l.Rec.History()) {
		l.T.Errorf("seed %d: %s", l.Seed, problem)
	}
}

// earlyProblems describes the copies that have another text than their send, or whose reader or sender had
// been removed from the room, with an ack, before the send began.
func earlyProblems(copies map[earlySight]int64, h *oracle.History) (problems []string) {
	type sendKey struct{ app, room, user, id string }
	first := map[sendKey]oracle.Send{}
	for _, s := range h.Sends {
		key := sendKey{s.App, s.Room, s.User, s.ID}
		if earlier, known := first[key]; !known || s.Call < earlier.Call {
			first[key] = s
		}
	}
	for c, seen := range copies {
		send, recorded := first[sendKey{c.App, c.Room, c.sender, c.id}]
		if !recorded { // the history lacks some sends, such as those of files
			continue
		}
		what := fmt.Sprintf("%s got an early copy of %s by %s in %s/%s", c.reader, c.id, c.sender, c.App, c.Room)
		switch {
		case send.Hash != 0 && send.Hash != c.hash:
			problems = append(problems, what+" with another text")
		case wasOut(h.Members, c.Place, c.reader, send.Call, seen):
			problems = append(problems, what+" after the reader's removal")
		case wasOut(h.Members, c.Place, c.sender, send.Call, seen):
			problems = append(problems, what+" after the sender's removal")
		}
	}
	return problems
}

// wasOut reports whether a user's removal was acked before from, and no join can have followed it by until.
func wasOut(members []oracle.Member, at simcluster.Place, user string, from, until int64) bool {
	own := slices.DeleteFunc(slices.Clone(members), func(m oracle.Member) bool {
		return m.App != at.App || m.Room != at.Room || m.User != user
	})
	return slices.ContainsFunc(own, func(out oracle.Member) bool {
		mayFollow := func(join oracle.Member) bool { return join.In && join.Return >= out.Call && join.Call <= until }
		return !out.In && out.Return < from && !slices.ContainsFunc(own, mayFollow)
	})
}

func TestSimulationFindsForbiddenEarlyCopies(t *testing.T) {
	t.Parallel()
	team := simcluster.Place{App: "demo", Room: "team"}
	change := func(user string, in bool, call, ack int64) oracle.Member {
		return oracle.Member{App: team.App, Room: team.Room, User: user, In: in, Call: call, Return: ack}
	}
	send := oracle.Send{App: team.App, Room: team.Room, User: "bo", ID: "m", Hash: oracle.Sum("hi"), Call: 50}
	for name, c := range map[string]struct {
		members  []oracle.Member
		text     string
		problems int
	}{
		"members":             {nil, "hi", 0},
		"another text":        {nil, "ho", 1},
		"a removed reader":    {[]oracle.Member{change("ann", true, 1, 2), change("ann", false, 30, 40)}, "hi", 1},
		"a removed sender":    {[]oracle.Member{change("bo", false, 30, 40)}, "hi", 1},
		"a removal in flight": {[]oracle.Member{change("ann", false, 30, 55)}, "hi", 0},
		"a return in flight":  {[]oracle.Member{change("ann", false, 30, 40), change("ann", true, 45, 90)}, "hi", 0},
		"a later return":      {[]oracle.Member{change("ann", false, 30, 40), change("ann", true, 70, 90)}, "hi", 1},
	} {
		copies := map[earlySight]int64{{team, "ann", "bo", "m", oracle.Sum(c.text)}: 60}
		got := earlyProblems(copies, &oracle.History{Sends: []oracle.Send{send}, Members: c.members})
		if len(got) != c.problems {
			t.Errorf("%s: got %q, want %d problems", name, got, c.problems)
		}
	}
}
