package profile

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// groupTimeout limits the wait for one group, and lookupTimeout all rounds of a lookup.
	groupTimeout  = 2 * time.Second
	lookupTimeout = 2 * groupTimeout
)

// profiles handles admin.Profiles.
func (s *Service) profiles(ctx context.Context, p relay.Peer, a admin.ProfilesArgs) (admin.ProfileList, error) {
	list := admin.ProfileList{Profiles: []admin.Profile{}}
	if p.Lacks&grant.Read != 0 {
		return list, wire.Errorf(wire.CodeForbidden, "reading profiles needs a key with the read scope")
	}
	if len(a.Users) > admin.MaxProfileLookups {
		return list, wire.Errorf(wire.CodeTooMany, "the request names %d users, the limit is %d", len(a.Users), admin.MaxProfileLookups)
	}
	var users []string
	for _, user := range a.Users {
		if err := checkUser(user); err != nil {
			return list, err
		}
		if !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	seesFields := isBackend(p) || s.cfg.Cluster.State().UsersMaySearch(p.App)
	for i, found := range s.lookupFor(ctx, p, users, a.Fresh) {
		switch {
		case found.Profile != nil:
			if p.Guest {
				found.Profile.Fields = nil
			} else if !seesFields && users[i] != p.User {
				found.Profile.Fields = onlyStatus(found.Profile.Fields)
			}
			found.Profile.Deactivated = s.cfg.Revocations.Suspended(p.App, users[i])
			list.Profiles = append(list.Profiles, *found.Profile)
		case found.Unavailable:
			list.Unavailable = append(list.Unavailable, users[i])
		default:
			list.Unknown = append(list.Unknown, users[i])
		}
	}
	s.markExternal(p.App, list.Profiles)
	return fit(list, users), nil
}

// fit moves the profiles that exceed the size of a response to More. It keeps at least one.
func fit(list admin.ProfileList, users []string) admin.ProfileList {
	ids, _ := json.Marshal(users) // strings cannot fail
	left := query.MaxListBytes - len(ids)
	n := max(len(query.FitWithin(list.Profiles, &left)), min(len(list.Profiles), 1))
	for _, p := range list.Profiles[n:] {
		list.More = append(list.More, p.User)
	}
	list.Profiles = list.Profiles[:n]
	return list
}

// search is the state of the lookup of one user.
type search struct {
	user   string
	groups []uint32 // that may have the inbox; those from next on have not been asked
	next   int
	moved  bool // a group has said that the inbox left it
	answer *peerop.ProfileAnswer
}

// lookupStored returns an answer for each user, with Profile or Unavailable set unless the user is unknown.
//
// It makes one request for each group that is likely to have some of the inboxes. Further rounds,
// again one request a group, are needed only after inboxes have moved or placements have changed.
func (s *Service) lookupStored(ctx context.Context, app string, users []string, fresh bool) []peerop.ProfileAnswer {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	answers := make([]peerop.ProfileAnswer, len(users))
	var all []*search
	for i, user := range users {
		if !room.OfMesh(user) {
			all = append(all, &search{user: user, groups: s.candidates(inboxOf(app, user)), answer: &answers[i]})
		}
	}
	ask := func(group uint32, users []string) ([]peerop.ProfileAnswer, error) {
		args := peerop.ProfilesArgs{App: app, Group: group, Region: s.cfg.Cluster.Region, Users: users, Fresh: fresh}
		return askGroup(ctx, s, inboxOf(app, users[0]), group, fresh, peerop.Profiles, args)
	}
	for round(all, ask) {
	}
	var checks sync.WaitGroup
	for _, x := range all {
		switch {
		case x.answer.Profile != nil:
			x.answer.Unavailable = false
		case x.moved && !x.answer.Unavailable: // it is on its way, or was erased after it moved
			checks.Go(func() {
				page, err := s.cfg.Router.Read(ctx, inboxOf(app, x.user), &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
				x.answer.Unavailable = err != nil || page.HeadSeq > 0
			})
		case !x.answer.Unavailable && s.cfg.Bots.IsBot(app, x.user):
			x.answer.Profile = &admin.Profile{User: x.user}
		}
	}
	checks.Wait()
	return answers
}

// candidates returns the groups that may have an inbox, the most likely first.
func (s *Service) candidates(inbox room.ID) []uint32 {
	places, _ := s.cfg.Cluster.State().Places(inbox.App, inbox.Room) // none if the app is gone
	likely := s.cfg.Router.LikelyGroup(inbox)
	if likely == 0 {
		return places
	}
	return append([]uint32{likely}, slices.DeleteFunc(places, func(g uint32) bool { return g == likely })...)
}

// round asks the next group of each unfinished search, and reports whether there was one.
func round(all []*search, ask func(group uint32, users []string) ([]peerop.ProfileAnswer, error)) bool {
	byGroup := map[uint32][]*search{}
	for _, x := range all {
		if x.answer.Profile == nil && x.next < len(x.groups) {
			byGroup[x.groups[x.next]] = append(byGroup[x.groups[x.next]], x)
			x.next++
		}
	}
	var calls sync.WaitGroup
	for group, searches := range byGroup {
		calls.Go(func() {
			var users []string
			for _, x := range searches {
				users = append(users, x.user)
			}
			answers, err := ask(group, users)
			for i, x := range searches {
				if err != nil || len(answers) != len(searches) {
					x.answer.Unavailable = true
				} else {
					x.take(answers[i])
				}
			}
		})
	}
	calls.Wait()
	return len(byGroup) > 0
}

// take adds one group's answer.
func (x *search) take(a peerop.ProfileAnswer) {
	x.answer.Profile = a.Profile
	x.answer.Unavailable = x.answer.Unavailable || a.Unavailable
	if a.Moved != 0 {
		x.moved = true
		if !slices.Contains(x.groups, a.Moved) {
			x.groups = slices.Insert(x.groups, x.next, a.Moved)
		}
	}
}

// askGroup runs an operation on a group's leader, or else on its local or nearest replica.
// inbox is any inbox in the group; it spreads the requests over equally near replicas.
func askGroup[A, R any](ctx context.Context, s *Service, inbox room.ID, group uint32, leader bool, op admin.Op[A, R], args A) (result R, err error) {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	if leader {
		return query.CallLeader(ctx, s.cfg.Registry, group, op, args)
	}
	return router.CallReplica(ctx, s.cfg.Router, router.ReplicaChoice{Room: inbox, Group: group}, func(ctx context.Context, node string) (R, error) {
		return query.Call(ctx, s.cfg.Registry, node, op, args)
	})
}

// profilesHere handles peerop.Profiles.
func (s *Service) profilesHere(ctx context.Context, _ relay.Peer, a peerop.ProfilesArgs) ([]peerop.ProfileAnswer, error) {
	if a.Fresh {
		if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
			return nil, err
		}
	}
	// A replica that has not heard from a leader since it started may be empty.
	uninformed := !a.Fresh && s.cfg.Replicas.Host().Fresh(a.Group).IsZero()
	answers := make([]peerop.ProfileAnswer, len(a.Users))
	err := s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
		for i, user := range a.Users {
			inbox := inboxOf(a.App, user)
			if _, exists := room.Load(r, inbox); exists {
				if !room.InboxInUse(r, replica.DecodeEvent, inbox) {
					continue
				}
				if record, restricted, err := s.readRecord(r, inbox, a.Group, a.Region); err != nil {
					answers[i].Unavailable = true
				} else {
					answers[i].Profile = new(s.viewAt(r, a.App, user, &record, restricted))
				}
			} else if answers[i].Moved, _ = room.Moved(r, inbox); answers[i].Moved == 0 {
				answers[i].Unavailable = uninformed || room.Arriving(r, inbox)
			}
		}
	})
	return answers, err
}

// readRecord reads a profile from a replica for a node in a region. If residency rules keep the
// inbox out of that region, the record is empty and restricted is true.
func (s *Service) readRecord(r consensus.Reader, inbox room.ID, group uint32, region string) (_ record, restricted bool, _ error) {
	if !s.cfg.Cluster.AllowsTransit(inbox, group, region) {
		return record{}, true, nil
	}
	stored, err := s.decryptRecord(r, inbox)
	return stored, false, err
}

// storedName reads a display name for this node's own index.
func (s *Service) storedName(r consensus.Reader, inbox room.ID) (string, error) {
	stored, err := s.decryptRecord(r, inbox)
	return stored.name(), err
}

func (s *Service) decryptRecord(r consensus.Reader, inbox room.ID) (record, error) {
	decrypter := s.cfg.Keys.Decrypter(inbox)
	e, _ := room.RecordOf(r, decrypter.Decode, inbox, room.RecordProfile, profileRecord)
	if err := decrypter.Err(); err != nil {
		return record{}, err
	}
	return parseRecord(e.Content)
}

// viewAt returns the public form of a result of readRecord.
func (s *Service) viewAt(r consensus.Reader, app, user string, stored *record, restricted bool) admin.Profile {
	if restricted {
		return admin.Profile{User: user, Restricted: true}
	}
	return s.view(app, user, stored, room.RecordsVersion(r, inboxOf(app, user), room.RecordProfile))
}

// localName reads only a name, if a local replica has the inbox. A site also has queued changes.
func (s *Service) localName(inbox room.ID) (name string, ok bool) {
	group := s.cfg.Router.LikelyGroup(inbox)
	if s.cfg.Cluster.AtSite() || !s.cfg.Replicas.Has(group) {
		return "", false
	}
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		if _, here := room.Load(r, inbox); here {
			stored, _, err := s.readRecord(r, inbox, group, s.cfg.Cluster.Region)
			name, ok = stored.name(), err == nil
		}
	})
	return name, ok && err == nil
}
