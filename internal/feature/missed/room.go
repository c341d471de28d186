package missed

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// scanEvents limits the events in one read of a room.
	scanEvents = 1000
	// maxHandoverUsers limits the users in one call.
	maxHandoverUsers = 32
)

// roomProgress is what a room's leader remembers between visits.
type roomProgress struct {
	scanned uint64                            // the last event that was read
	waiting map[string][]peerop.MissedMessage // by recipient, oldest first
	// While anything is waiting, the cursor stays at held, and the next handover is due then.
	held     uint64
	due      time.Time
	failures int
}

// isWorthMail reports whether an event sends or completes a message that can alert. A call counts once it
// was missed.
func isWorthMail(kind room.Kind, d *room.Detail) bool {
	if call := d.CallState(kind); call != "" {
		return call == room.CallMissed
	}
	if kind == room.Edit {
		return d != nil && d.Stream.IsEnd() && d.Stream.State != room.StreamCancelled
	}
	return kind <= room.Action && notify.Rings(d)
}

func hasMentions(d *room.Detail) bool { return d != nil && (len(d.Mentions) > 0 || d.Everyone != 0) }

// visitRoom gathers a room's new messages, and hands them over when that is due.
func (s *Service) visitRoom(
	ctx context.Context, r consumer.Range, pace pace, p *roomProgress,
) (consumer.Result, error) {
	p.scanned = max(p.scanned, r.After)
	for p.scanned < r.Head {
		err := s.cfg.Replicas.Read(r.Group, func(store consensus.Reader) { s.scan(store, r, pace, p) })
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return consumer.Result{}, err
		}
	}
	if len(p.waiting) > 0 && !time.Now().Before(p.due) {
		s.handOver(ctx, r.ID, p)
		p.failures++
		p.due = time.Now().Add(pace.retryDelay(p.failures))
	}
	if len(p.waiting) > 0 {
		return consumer.Result{Delivered: p.held, RetryAt: p.due, Pause: pace.gather()}, nil
	}
	*p = roomProgress{scanned: p.scanned}
	return consumer.Result{Delivered: r.Head, Pause: pace.gather()}, nil
}

// scan adds the messages of the next page of events to those that are waiting.
func (s *Service) scan(store room.Reader, r consumer.Range, pace pace, p *roomProgress) {
	after := p.scanned
	p.scanned = min(r.Head, after+scanEvents)
	state, here := room.Load(store, r.ID)
	if !here || state.Deleted || state.Access == room.Open { // an open room is in no conversation list
		p.scanned, p.waiting = r.Head, nil
		return
	}
	audience := audience{store: store, id: r.ID, state: &state, parties: room.Parties(r.ID.Room)}
	oldest := s.cfg.Cluster.Now().Add(-maxAge).UnixMilli()
	for _, e := range readEvents(store, r.ID, after, p.scanned) {
		addressed := audience.parties != nil || hasMentions(e.Detail)
		if !addressed || e.TS < oldest || e.Removed != "" || !isWorthMail(e.Kind, e.Detail) {
			continue
		}
		m, ok := messageOf(store, r.ID, e)
		if !ok {
			continue
		}
		if len(p.waiting) == 0 {
			p.waiting, p.held = map[string][]peerop.MissedMessage{}, e.Seq-1
			p.due = s.localTime(e.TS).Add(pace.gather())
		}
		for _, user := range audience.of(e.Detail) {
			if user != m.User {
				p.waiting[user] = newest(append(p.waiting[user], m))
			}
		}
	}
}

// readEvents returns the events in (after, upto], without their content. Each has a Detail.
func readEvents(store room.Reader, id room.ID, after, upto uint64) (events []room.Event) {
	room.Visit(store, id, after, int(upto-after), func(data []byte) {
		if e, err := replica.DecodeEvent(data); err == nil && e.Seq <= upto {
			e.Content, e.Detail = "", cmp.Or(e.Detail, &room.Detail{})
			events = append(events, e)
		}
	})
	return events
}

// messageOf describes the message that an event has sent or completed, unless that is silent or gone.
func messageOf(store room.Reader, id room.ID, by room.Event) (peerop.MissedMessage, bool) {
	e := by
	if by.Kind == room.Edit {
		opened := readEvents(store, id, by.Detail.Target-1, by.Detail.Target)
		if len(opened) == 0 || opened[0].Detail.Silent {
			return peerop.MissedMessage{}, false
		}
		e = opened[0]
	}
	return peerop.MissedMessage{
		Seq: e.Seq, Thread: e.Detail.Thread, User: e.User, Event: by.Seq, TS: by.TS,
		Call: by.Detail.CallState(by.Kind) != "",
	}, true
}

// audience finds the recipients of a room's messages during one read.
type audience struct {
	store   room.Reader
	id      room.ID
	state   *room.State
	parties []string
	people  []room.Person // nil until everyone is mentioned
}

// of returns the members whom a message addresses. Like inboxes, it ignores a mention of everyone in a room
// with more than room.CalledMembers.
func (a *audience) of(d *room.Detail) (users []string) {
	if a.parties != nil {
		return a.parties
	}
	for _, user := range d.Mentions {
		if a.state.StandingOf(a.store, a.id, user).Role >= room.Member {
			users = append(users, user)
		}
	}
	if d.Everyone == 0 || a.state.Members > room.CalledMembers {
		return users
	}
	if a.people == nil {
		a.people = room.People(a.store, a.id, "", 2*room.CalledMembers) // some are invited or banned
	}
	for _, person := range a.people {
		if person.Role >= max(room.Member, d.Everyone) && !slices.Contains(d.Mentions, person.User) {
			users = append(users, person.User)
		}
	}
	return users
}

// handOver passes the waiting messages to inboxes. Those of the users whom it has not reached keep waiting.
func (s *Service) handOver(ctx context.Context, id room.ID, p *roomProgress) {
	var mu sync.Mutex
	var finished []string
	ask := func(ctx context.Context, group uint32, users []string) (absent []string, _ error) {
		for batch := range slices.Chunk(users, maxHandoverUsers) {
			answer, err := s.callGroup(ctx, id, group, batch, p.waiting)
			if err != nil {
				return nil, err
			}
			absent = append(absent, answer.Absent...)
			mu.Lock()
			for _, user := range batch {
				if !slices.Contains(answer.Absent, user) {
					finished = append(finished, user)
				}
			}
			mu.Unlock()
		}
		return absent, nil
	}
	unreached := s.cfg.Lists.ByInboxGroup(ctx, id.App, slices.Collect(maps.Keys(p.waiting)), ask)
	left := map[string][]peerop.MissedMessage{}
	oldest := s.cfg.Cluster.Now().Add(-maxAge).UnixMilli()
	for _, user := range unreached {
		if messages := p.waiting[user]; messages[len(messages)-1].TS >= oldest {
			left[user] = messages
		}
	}
	for _, user := range finished { // a later call to their group has failed
		delete(left, user)
	}
	p.waiting = left
}

func (s *Service) callGroup(
	ctx context.Context, id room.ID, group uint32, users []string, waiting map[string][]peerop.MissedMessage,
) (peerop.MissedAccepted, error) {
	args := peerop.HandOverMissedArgs{App: id.App, Group: group, Room: id.Room}
	args.Messages = make(map[string][]peerop.MissedMessage, len(users))
	for _, user := range users {
		args.Messages[user] = waiting[user]
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	return query.CallLeader(ctx, s.cfg.Registry, group, peerop.HandOverMissed, args)
}
