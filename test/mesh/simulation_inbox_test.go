package mesh_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// tally is a reference model of a group, computed from all of its events.
type tally struct {
	in   map[string]uint64 // members, and the event that added each
	said []client.Event    // all messages in their current state
	cut  uint64            // nothing is retained up to this seq
	held bool              // on hold: nothing may be removed

	events       []client.Event // the export, and the events read since
	exportedHead uint64
	exportedAt   time.Duration // since the start of the simulation
}

// hear applies the next event and reports whether it is valid.
func (t *tally) hear(e client.Event) bool {
	switch e.Kind {
	case client.KindSet:
		if e.Detail.Key == "hold" {
			t.held = e.Content != ""
		}
	case client.KindExpire:
		t.cut = e.Detail.Upto
		t.takeBack(e.Detail)
		return !t.held
	case client.KindMessage:
		t.said = append(t.said, e)
	case client.KindEdit:
		if i := slices.IndexFunc(t.said, func(m client.Event) bool { return m.Seq == e.Detail.Target }); i >= 0 {
			t.said[i].Content, t.said[i].Detail = e.Content, e.Detail
		}
	case client.KindRecall:
		t.takeBack(e.Detail)
		return !t.held
	case client.KindCreate, client.KindJoin:
		t.in[e.User] = e.Seq
	case client.KindLeave:
		delete(t.in, e.User)
	case client.KindKick:
		delete(t.in, e.Detail.Subject)
	}
	return true
}

// takeBack removes the texts that a recall names: one or a range, from all users or one.
func (t *tally) takeBack(d *client.Detail) {
	for i := range t.said {
		m := &t.said[i]
		if m.Seq >= d.Target && m.Seq <= max(d.Target, d.Upto) && (d.Subject == "" || d.Subject == m.User) {
			m.Kind, m.Content, m.Detail = client.KindRecall, "", nil
		}
	}
}

// conversation returns the expected inbox entry of a user with the given read position, or "" for a
// non-member.
func (t *tally) conversation(room, user string, read uint64) string {
	joined, in := t.in[user]
	if !in {
		return ""
	}
	var last client.Glimpse
	unread, mentions := 0, []uint64(nil)
	for _, m := range t.said {
		if m.Kind == client.KindRecall { // deleted or expired
			continue
		}
		last = client.Glimpse{Seq: m.Seq, User: m.User, Text: m.Content}
		if m.Seq <= max(joined, read, t.cut) || m.User == user {
			continue
		}
		unread++
		if m.Detail != nil && slices.Contains(m.Detail.Mentions, user) {
			mentions = append(mentions, m.Seq)
		}
	}
	return simcluster.Entry(room, unread, mentions, &last)
}

// count computes each group's tally and records its head.
func (l *life) count(heads map[simcluster.Place]uint64) map[simcluster.Place]*tally {
	tallies := map[simcluster.Place]*tally{}
	for app, s := range l.stewards {
		for _, name := range l.plan.groups {
			at, t := simcluster.Place{App: app, Room: name}, &tally{in: map[string]uint64{}}
			if tallies[at] = t; l.isGone(at) {
				l.ended(at)
				continue
			}
			all := l.ExportOf(at, s.c, fmt.Sprint("export-", simcluster.StewardName, ".", l.wholes))
			for _, e := range all {
				l.applyEvent(at, t, e)
			}
			l.gone(at, all)
			heads[at] = simcluster.HeadOf(all)
			t.events, t.exportedHead, t.exportedAt = all, heads[at], time.Since(l.began)
		}
	}
	return tallies
}

// applyEvent adds an event to a group's tally, and fails the test if it violates a hold.
func (l *life) applyEvent(at simcluster.Place, t *tally, e client.Event) {
	if !t.hear(e) {
		l.T.Errorf("seed %d: nothing may go from %s of %s, and something has by seq %d, %v of %s", l.Seed, at.Room, at.App, e.Seq, e.Kind, e.User)
	}
}

// applyExpiries adds the expiries since a group's export to its tally: retention goes on while
// nobody sends. Other late events are only recorded for the report.
func (l *life) applyExpiries(at simcluster.Place, t *tally) {
	if l.isGone(at) {
		return
	}
	ctx, cancel := context.WithTimeout(l.T.Context(), simcluster.OpenWithin)
	defer cancel()
	page, err := l.stewards[at.App].c.History(ctx, at.Room, simcluster.HeadOf(t.events), 0, client.Linearizable())
	if err != nil {
		l.T.Errorf("seed %d: cannot read the new events in %s of %s: %v", l.Seed, at.Room, at.App, err)
		return
	}
	t.events = append(t.events, page.Events...)
	for _, e := range page.Events {
		if e.Kind == client.KindExpire {
			l.applyEvent(at, t, e)
		}
	}
}

// inboxWithin is the deadline for all inbox updates. Delivery to an unreachable inbox is retried
// within a minute.
const inboxWithin = 2 * time.Minute

// inboxes waits until every user's inbox matches the tallies computed from the groups' events.
func (l *life) inboxes(tallies map[simcluster.Place]*tally) {
	if len(tallies) == 0 {
		return
	}
	if report := l.awaitInboxes(tallies); report != "" {
		l.T.Errorf("seed %d: %v after the last send inboxes are wrong:\n  %s", l.Seed, inboxWithin, report)
	}
}

// awaitInboxes returns "" once all lists match the tallies, or a report after inboxWithin.
func (l *life) awaitInboxes(tallies map[simcluster.Place]*tally) string {
	var report []string
	wrongApps := map[string]bool{}
	for deadline := time.Now().Add(inboxWithin); time.Now().Before(deadline); time.Sleep(time.Second) {
		for at, t := range tallies {
			l.applyExpiries(at, t)
		}
		report = nil
		clear(wrongApps)
		for _, p := range l.people {
			if wrong := p.wrongLists(tallies); wrong != nil {
				report, wrongApps[p.key.App] = append(report, wrong...), true
			}
		}
		if report == nil {
			return ""
		}
	}
	for at, t := range tallies {
		if wrongApps[at.App] {
			report = append(report, l.describeTally(at, t))
		}
	}
	return strings.Join(report, "\n  ")
}

// wrongLists describes the views of the user's list that differ from the tallies.
func (p *person) wrongLists(tallies map[simcluster.Place]*tally) (wrong []string) {
	if p.erased {
		return nil
	}
	for name, view := range p.lists() {
		if want := p.counted(tallies); view.entries != want {
			wrong = append(wrong, fmt.Sprintf("%s of %s of %s has\n    %s\n  and should have\n    %s\n  its positions are\n    %s",
				name, p.name, p.key.App, view.entries, want, view.positions))
		}
	}
	slices.Sort(wrong)
	return wrong
}

// listText is one view of a user's list. Only its entries are compared.
type listText struct{ entries, positions string }

// lists returns the group entries in each view of the user's list. Half of the users have a released client.
func (p *person) lists() map[string]listText {
	describe := func(list []client.Conversation) listText {
		return listText{simcluster.DescribeList(list, p.l.plan.groups...), p.l.describePositions(list)}
	}
	read := func(options ...client.HistoryOption) listText {
		page, err := p.l.stewards[p.key.App].c.Messages(p.l.T.Context(), client.InboxRoom(p.name), client.Range{Newest: true}, options...)
		if err != nil {
			return listText{entries: err.Error()}
		}
		return describe(simcluster.EntriesOf(page.Events))
	}
	views := map[string]listText{"the subscription": describe(p.list.Entries()), "the derived page": read(client.Linearizable(), client.Derived())}
	if p.number%2 == 0 {
		views["the stored page"] = read(client.Linearizable())
	}
	return views
}

// counted returns the expected entries of lists.
func (p *person) counted(tallies map[simcluster.Place]*tally) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []string
	for _, at := range p.groups {
		if line := tallies[at].conversation(at.Room, p.name, p.reads[at]); line != "" {
			all = append(all, line)
		}
	}
	slices.Sort(all)
	return strings.Join(all, "\n    ")
}
