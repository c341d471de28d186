package inbox

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/feature/conversations"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// audiencePage limits the members whose inboxes one round examines, and audienceEvents its events.
const audiencePage, audienceEvents = 500, 1000

// Alerting reports whether an app sends push notifications or offline events.
func (f *Fanout) Alerting(app string) bool {
	return f.hasOfflineHook(app) || f.cfg.Push.Consumers(app) != ""
}

func (f *Fanout) hasOfflineHook(name string) bool {
	app, _ := f.cfg.Cluster.State().App(name)
	return slices.ContainsFunc(app.Hooks, func(h directory.Hook) bool { return h.Kind == directory.Webhook && hook.Wants(h, room.News) })
}

// activity is what a range of events means for notifications.
type activity struct {
	authors  map[string]bool // of the messages that alert
	everyone room.Role       // the lowest role that one of them mentions, or 0
	deletes  bool
	level    string // the room's default
}

// addAudience adds the members of the next page whom the events alert, or whose alerts they may end.
// Only the offline webhook needs their alerts stored.
func (f *Fanout) addAudience(ctx context.Context, key consumer.Key, p *fanoutProgress, how *room.Telling) error {
	var what activity
	var members []peerop.Membership
	mentioned := map[string]bool{}
	err := f.cfg.Replicas.Read(key.Group, func(r consensus.Reader) {
		state, _ := room.Load(r, key.ID)
		if how.Upto = min(state.Head, p.seq+audienceEvents); how.Upto <= p.seq || state.Deleted || state.Access == room.Open {
			return
		}
		if what = activityOf(r, key.ID, state.Members, p.seq, how); len(what.authors) > 0 || what.deletes {
			what.level = room.DefaultLevel(r, f.cfg.Keys.Decrypter(key.ID).Decode, room.Info{ID: key.ID, State: state})
			members, how.To = membersAfter(r, key.ID, p.page)
		}
		if what.everyone != 0 {
			for _, person := range room.People(r, key.ID, p.page, audiencePage) {
				mentioned[person.User] = person.Role >= what.everyone
			}
		}
	})
	members = slices.DeleteFunc(members, func(m peerop.Membership) bool {
		_, lagging := p.lagging[m.User]
		return lagging || !what.deletes && !what.alerts(m.User)
	})
	if len(members) == 0 {
		return err
	}
	q := conversations.MemberQuery{App: key.ID.App, AtLeader: true}
	how.Alerted = map[string]uint64{}
	for _, m := range f.cfg.Lists.Members(ctx, q, members) {
		alerted := what.alerts(m.User) && notify.Admits(cmp.Or(m.Level, what.level), mentioned[m.User])
		wants := alerted || what.deletes && m.Alerted
		if !m.Reached() || wants { // an unreachable inbox decides when it gets the update
			how.Alerted[m.User] = m.Complete
		}
	}
	return err
}

// alerts reports whether anyone but the user has written.
func (a activity) alerts(user string) bool {
	return len(a.authors) > 1 || len(a.authors) == 1 && !a.authors[user]
}

func activityOf(r room.Reader, id room.ID, members uint32, after uint64, how *room.Telling) activity {
	a := activity{authors: map[string]bool{}}
	room.Visit(r, id, after, int(how.Upto-after), func(b []byte) {
		e, _ := replica.DecodeEvent(b) // room.Tell reports damage
		d := cmp.Or(e.Detail, &room.Detail{})
		forMembers := d.Thread == 0 || d.AlsoInRoom || d.Everyone != 0 && members > room.CalledMembers
		message := e.Kind <= room.Action && notify.Rings(d) && forMembers
		if (message || d.Stream.IsEnd()) && e.TS >= how.Old {
			a.authors[e.User] = true
			if d.Everyone != 0 {
				a.everyone = min(d.Everyone, cmp.Or(a.everyone, room.Owner))
			}
		}
		call := d.CallState(e.Kind)
		endsRing := call == room.CallActive || call == room.CallDeclined
		if e.Kind == room.Recall || e.Kind == room.Expire || endsRing {
			a.deletes = true
		}
	})
	return a
}

// membersAfter returns a page of a room's members, and its last user if another page may follow.
func membersAfter(r room.Reader, id room.ID, after string) (members []peerop.Membership, last string) {
	for _, user := range room.Parties(id.Room) {
		members = append(members, peerop.Membership{User: user, Room: id.Room})
	}
	if members != nil {
		return members, ""
	}
	for i, p := range room.People(r, id, after, audiencePage) {
		if p.Role >= room.Member {
			members = append(members, peerop.Membership{User: p.User, Room: id.Room})
		}
		if i == audiencePage-1 {
			last = p.User
		}
	}
	return members, last
}
