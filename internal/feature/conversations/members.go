package conversations

import (
	"cmp"
	"context"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/conversations/notify"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// Member is a membership with what the user's inbox stores about it.
type Member struct {
	peerop.Membership
	peerop.MemberState
	target
}

// Reached reports whether the inbox's group has answered.
func (m *Member) Reached() bool { return m.reached }

// MemberQuery says how [Service.Members] reads inboxes.
type MemberQuery struct {
	App string
	// AtLeader prefers the leader of each group, which has the user's latest choices.
	AtLeader bool
}

// Members reads the inboxes of members, in one batch per group. The results are in the same order.
func (s *Service) Members(ctx context.Context, q MemberQuery, memberships []peerop.Membership) []*Member {
	all, members := make([]Member, len(memberships)), make([]*Member, len(memberships))
	for i, m := range memberships {
		all[i].Membership, all[i].id, members[i] = m, room.ID{App: q.App, Room: room.InboxID(m.User)}, &all[i]
	}
	scatter(ctx, s.cfg.Router, members, func(ctx context.Context, group uint32, batch []*Member) error {
		states, err := s.askMembers(ctx, group, q, batch)
		for i := 0; err == nil && i < len(batch); i++ {
			batch[i].MemberState, batch[i].found = states[i], !states[i].Absent
		}
		return err
	})
	return members
}

func (s *Service) askMembers(ctx context.Context, group uint32, q MemberQuery, batch []*Member) ([]peerop.MemberState, error) {
	args := peerop.MemberStatesArgs{App: q.App, Group: group, Members: make([]peerop.Membership, len(batch))}
	for i, m := range batch {
		if args.Members[i] = m.Membership; i > 0 && m.Room == batch[i-1].Room {
			args.Members[i].Room = ""
		}
	}
	ask := func(ctx context.Context, node string) ([]peerop.MemberState, error) {
		return call(ctx, s, node, peerop.MemberStates, args, len(batch))
	}
	if q.AtLeader {
		if leader, err := s.cfg.Router.Leader(group); err == nil {
			return ask(ctx, leader)
		}
	}
	return router.CallReplica(ctx, s.cfg.Router, router.ReplicaChoice{Room: batch[0].id, Group: group}, ask)
}

// memberStatesHere handles peerop.MemberStates.
func (s *Service) memberStatesHere(_ context.Context, _ relay.Peer, a peerop.MemberStatesArgs) ([]peerop.MemberState, error) {
	states, now, name := make([]peerop.MemberState, len(a.Members)), s.cfg.Cluster.Now().UnixMilli(), ""
	err := s.readReplica(a.Group, func(r consensus.Reader) {
		for i, m := range a.Members {
			name = cmp.Or(m.Room, name)
			inbox := room.ID{App: a.App, Room: room.InboxID(m.User)}
			if _, here := room.Load(r, inbox); !here {
				states[i].Absent = true
			} else {
				states[i] = memberState(r, inbox, name, now)
			}
		}
	})
	return states, err
}

func memberState(r room.Reader, inbox room.ID, name string, now int64) peerop.MemberState {
	c, _ := room.ConversationOf(r, replica.DecodeEvent, inbox, name)
	state := peerop.MemberState{Listed: c.Role >= room.Member, Epoch: c.Epoch, Read: c.Read, Delivered: c.Delivered, Alerted: len(c.Alerts) > 0}
	if c.Kept {
		state.Complete = c.Head
	}
	if room.Parties(name) != nil { // the inbox may not list it yet
		c.Access = room.Direct
	}
	record, _ := room.RecordOf(r, replica.DecodeEvent, inbox, room.RecordNotifications, room.DefaultNotifyRecord)
	state.Level = notify.Level(&c, notify.Preferences{Level: record.Type}, now)
	return state
}

// ByInboxGroup calls ask concurrently with batches of users whose inboxes are in one group. ask returns
// those that the group does not have, which are looked up and passed again. The result has the users
// whose group has not answered.
func (s *Service) ByInboxGroup(ctx context.Context, app string, users []string, ask func(ctx context.Context, group uint32, users []string) (absent []string, _ error)) (unreached []string) {
	all, inboxes := make([]target, len(users)), make([]*target, len(users))
	for i, user := range users {
		all[i].id, inboxes[i] = room.ID{App: app, Room: room.InboxID(user)}, &all[i]
	}
	scatter(ctx, s.cfg.Router, inboxes, func(ctx context.Context, group uint32, batch []*target) error {
		users := make([]string, len(batch))
		for i, t := range batch {
			users[i] = ownerOf(t.id)
		}
		absent, err := ask(ctx, group, users)
		for i, t := range batch {
			t.found = err == nil && !slices.Contains(absent, users[i])
		}
		return err
	})
	for i, t := range all {
		if !t.reached {
			unreached = append(unreached, users[i])
		}
	}
	return unreached
}
