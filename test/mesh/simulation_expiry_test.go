package mesh_test

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// Retention runs on a timer, so messages can expire between the export of a group and the check of
// its members' lists.
func TestSimulationChecksListsAcrossAnExpiry(t *testing.T) {
	t.Parallel()
	simcluster.Bubble(t, func(t *testing.T) {
		simnet.AdvanceClock(t)
		l := newLife(t, plan{nodes: []string{"fra", "iad", "sin"}, people: 2, groups: []string{"team"}}, &oracle.Recorder{}, nil)
		defer l.StopAll()
		l.found()
		for _, s := range l.stewards {
			defer s.c.Close()
		}
		l.setting("team", "keep_messages", "2")
		l.Talk.Wait()

		team, server := simcluster.Place{App: l.Key.App, Room: "team"}, l.stewards[l.Key.App].c
		page, err := server.History(t.Context(), "team", 0, 1, client.Linearizable()) // the nearest replica may lag
		ok(t, err)
		events, err := server.Follow(t.Context(), "team", page.Head)
		ok(t, err)
		next := func() client.Event {
			e, err := events.Next(t.Context())
			ok(t, err)
			return e
		}
		say := func(user string) client.Event {
			simcluster.Say(t, server, client.Message{Room: "team", Content: "hello", ActAs: user})
			return next()
		}
		for range 10 {
			l.people[0].marks[team] = say("")
		}
		l.people[0].read(team)
		l.Talk.Wait()
		say("")
		say("u0")
		last := say("u1")

		tallies := l.count(map[simcluster.Place]uint64{})
		l.inboxes(tallies) // u0 has 2 unread messages, and u1 has 12
		if e := next(); e.Kind != client.KindExpire || e.Detail.Upto != last.Seq-2 {
			t.Fatalf("got %+v, want the expiry of all but two messages", e)
		}
		l.inboxes(tallies) // each has 1

		// No other late event excuses a difference.
		say("u0")
		report := l.awaitInboxes(tallies)
		for _, want := range []string{
			"the derived page of u1 of demo has\n    team: 2 unread",
			"should have\n    team: 1 unread",
			"team: head 19, read 15, kept true, stale false",
			"u0 joined at 2, read 14",
			"with head 17; expired up to 15",
			"target 1, upto 15",
			"after the export: 19 ",
		} {
			if !strings.Contains(report, want) {
				t.Errorf("the report lacks %q:\n%s", want, report)
			}
		}
	})
}
