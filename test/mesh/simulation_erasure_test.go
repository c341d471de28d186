package mesh_test

import (
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A user is erased while an action that would remove them from a group is still in flight.
func TestSimulationErasesDuringARemoval(t *testing.T) {
	t.Parallel()
	for action, erasureLeaves := range map[string]bool{"delete team": true, "kick team u0": false} {
		t.Run(action, func(t *testing.T) {
			p, err := parsePlan("nodes fra iad sin\npeople 2\ngroups team\nlength 40s\n20s lose-servers for 10s\n21s " + action + "\n22s erase u0\n")
			ok(t, err)
			rec := &oracle.Recorder{}
			simcluster.Bubble(t, func(t *testing.T) {
				simnet.AdvanceClock(t)
				l := newLife(t, p, rec, map[string]int{})
				l.run()
				if _, got := l.erasureLeaves.Load(membership{simcluster.Place{App: l.Key.App, Room: "team"}, "u0"}); got != erasureLeaves {
					t.Errorf("the erasure removed the member: %v, want %v", got, erasureLeaves)
				}
			})
			if found := oracle.Check(rec.History()); len(found) > 0 {
				t.Error(oracle.Report(found))
			}
		})
	}
}

// The history checker must still report every event that only resembles an erasure's leave.
func TestSimulationAcceptsOnlyAnErasuresLeave(t *testing.T) {
	t.Parallel()
	team, otherTeam := simcluster.Place{App: "demo", Room: "team"}, simcluster.Place{App: "acme", Room: "team"}
	leave := func(user string) client.Event {
		return client.Event{Kind: client.KindLeave, User: user, ID: "erase-1", Detail: &client.Detail{Subject: user}}
	}
	changed := func(change func(*client.Event)) client.Event {
		e := leave("erased")
		change(&e)
		return e
	}
	for name, c := range map[string]struct {
		at         simcluster.Place
		events     []client.Event
		inventions int
	}{
		"the erasure's leave":       {team, []client.Event{leave("erased")}, 0},
		"a second leave":            {team, []client.Event{leave("erased"), changed(func(e *client.Event) { e.ID = "erase-2" })}, 1},
		"a user who is not erased":  {team, []client.Event{leave("other")}, 1},
		"a namesake in another app": {otherTeam, []client.Event{leave("erased")}, 1},
		"a room that stays":         {simcluster.Place{App: "demo", Room: "lobby"}, []client.Event{leave("erased")}, 1},
		"another kind":              {team, []client.Event{changed(func(e *client.Event) { e.Kind = client.KindJoin })}, 1},
		"another subject":           {team, []client.Event{changed(func(e *client.Event) { e.Detail.Subject = "other" })}, 1},
		"another ID":                {team, []client.Event{changed(func(e *client.Event) { e.ID = "steward-1" })}, 1},
		"a text":                    {team, []client.Event{changed(func(e *client.Event) { e.Content = "text" })}, 1},
	} {
		key := edge.Key{App: "demo"}
		l := &life{Story: &simcluster.Story{Rec: &oracle.Recorder{}}, people: []*person{{name: "erased", key: key, erased: true}, {name: "other", key: key}}}
		l.over.Store(team, true)
		l.over.Store(otherTeam, true)
		for i, e := range c.events {
			e.Room, e.Seq = c.at.Room, uint64(i+1)
			seen := simcluster.SeenBy("observer", e)
			seen.App = c.at.App
			l.Rec.Add(seen)
			l.recordErasureLeave(c.at, e)
		}
		if found := oracle.Check(l.Rec.History()); len(found) != c.inventions {
			t.Errorf("%s: %d findings, want %d: %s", name, len(found), c.inventions, oracle.Report(found))
		}
	}
}
