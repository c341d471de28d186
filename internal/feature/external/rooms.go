package external

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// retries covers an election and a room that is moving.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second}

// forEachRoom calls do for all names, and returns the first error.
func forEachRoom(names []string, do func(i int, name string) error) error {
	var calls sync.WaitGroup
	errs, slots := make([]error, len(names)), make(chan struct{}, maxConcurrentRooms)
	for i, name := range names {
		slots <- struct{}{}
		calls.Go(func() {
			defer func() { <-slots }()
			errs[i] = do(i, name)
		})
	}
	calls.Wait()
	return cmp.Or(errs...)
}

// describe shows a room as a reader sees it; "" = the backend. One that they may not read is not found.
func (s *Service) describe(ctx context.Context, app, reader, name string) (shown admin.RoomShown, err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	caller := s.cfg.Registry.As(relay.Peer{App: app, User: cmp.Or(reader, directory.SystemApp), ActAs: reader == ""})
	err = retries.Do(ctx, func() (err error) {
		shown, err = admin.ShowRoom.Call(ctx, caller, admin.ShowRoomArgs{Room: name})
		return err
	})
	return shown, err
}

// describeAll returns the channels that a request gives, or an error if it cannot give one.
func (s *Service) describeAll(ctx context.Context, r request) ([]admin.RoomShown, error) {
	channels := make([]admin.RoomShown, len(r.Give))
	return channels, forEachRoom(r.Give, func(i int, name string) (err error) {
		channels[i], err = s.describe(ctx, r.app, r.by, name)
		if err == nil && channels[i].Access == room.Live.String() {
			return wire.Errorf(wire.CodeBadRequest, "%q is a live room, which has no members", name)
		}
		return err
	})
}

// submit sends a command through the pre-send steps. The listed codes mean that it was not needed.
func (s *Service) submit(ctx context.Context, c room.Command, needless ...string) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	c.Sender, c.ClientMsgID, c.Access = c.User, rand.Text(), room.Members // it creates no room
	err := retries.Do(ctx, func() error {
		_, err := router.Await(ctx, func(done router.Done) { s.cfg.Router.Submit(c, s.cfg.Router.Generation(), done) })
		return err
	})
	if slices.Contains(needless, wire.Code(err)) {
		return nil
	}
	return err
}

// joinAll adds the user to the given channels. It takes back those that refuse for good.
func (s *Service) joinAll(ctx context.Context, r request, channels []admin.RoomShown) error {
	return forEachRoom(r.Give, func(i int, name string) error {
		err := s.join(ctx, r, channels[i])
		if err != nil && !wire.AsError(err).Retryable {
			return cmp.Or(s.append(ctx, r.app, s.removals(r.app, r.user, []string{name})), err)
		}
		return err
	})
}

// join sends the user's own join, so a ban holds. If that needs an invitation, it comes from the caller.
func (s *Service) join(ctx context.Context, r request, channel admin.RoomShown) error {
	id := room.ID{App: r.app, Room: channel.Room}
	head, err := s.cfg.Router.Read(ctx, id, &wire.History{
		Limit: router.HeadOnly, User: r.user, Linearizable: true, Conversation: &wire.Conversation{Room: id.Room},
	}, 0)
	if err != nil || head.Conversation.GetRole() >= wire.Role_ROLE_MEMBER {
		return err
	}
	join := room.Command{ID: id, User: r.user, Kind: room.Join}
	err = s.submit(ctx, join, wire.CodeAlreadyMember)
	code := wire.Code(err)
	lacksInvitation := code == wire.CodeNotFound || code == wire.CodeForbidden && wire.AsError(err).Reason == ""
	if !lacksInvitation {
		return err
	}
	invite := room.Command{ID: id, User: r.by, Kind: room.Invite, Detail: &room.Detail{Subject: r.user}}
	if r.by == "" {
		invite.User, invite.Rank = directory.SystemApp, room.Owner
	}
	if err := s.submit(ctx, invite, wire.CodeConflict); err != nil {
		return err
	}
	return s.submit(ctx, join, wire.CodeAlreadyMember)
}

// conversations returns the entries of a user's inbox.
func (s *Service) conversations(
	ctx context.Context, app, user string, linearizable bool,
) (all []*wire.Conversation, _ error) {
	inbox := room.ID{App: app, Room: room.InboxID(user)}
	for after := uint64(0); ; {
		h := &wire.History{Entries: true, AfterSeq: after, Linearizable: linearizable}
		page, err := s.cfg.Router.Read(ctx, inbox, h, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Events {
			if c := e.Detail.GetConversation(); c.GetRoom() != "" && e.Kind != wire.Kind_KIND_LATER {
				all = append(all, c)
			}
			after = e.Seq
		}
		if page.LastSeq == page.HeadSeq || len(page.Events) == 0 {
			return all, nil
		}
	}
}

// roomsOfThreads returns the rooms in which a user follows threads, which takes no membership.
func (s *Service) roomsOfThreads(ctx context.Context, app, user string) (names []string, _ error) {
	inbox := room.ID{App: app, Room: room.InboxID(user)}
	for selection := new(wire.ThreadSelection); ; {
		page, err := s.cfg.Router.Read(ctx, inbox, &wire.History{Threads: selection}, wire.PageBytes)
		for _, thread := range page.GetThreads().GetThreads() {
			names = append(names, thread.Room)
		}
		selection = &wire.ThreadSelection{PageToken: page.GetThreads().GetNextPageToken()}
		if selection.PageToken == "" {
			return names, err
		}
	}
}

// checkOwnership keeps an administrator from removing the owner of a private room, whose successor they may be.
func (s *Service) checkOwnership(ctx context.Context, r request) error {
	if r.by == "" {
		return nil
	}
	owned, err := s.ownPrivateRooms(ctx, r.app, r.user)
	for _, name := range owned {
		stays := slices.Contains(r.Give, name) || s.HasChannel(r.app, r.user, name) && !slices.Contains(r.Take, name)
		if !stays {
			return wire.Errorf(wire.CodeForbidden,
				"%q owns a private room: they must pass it on or leave it first, or an operator must make this change", r.user)
		}
	}
	return err
}

// ownPrivateRooms returns the private rooms that a user owns.
func (s *Service) ownPrivateRooms(ctx context.Context, app, user string) (names []string, _ error) {
	all, err := s.conversations(ctx, app, user, true)
	for _, c := range all {
		if c.Role == wire.Role_ROLE_OWNER && c.Access == wire.Access_ACCESS_GROUP {
			names = append(names, c.Room)
		}
	}
	return names, err
}

// leaveOthers removes a user from the rooms that they were not given. The inbox may not list a room that
// the user has just joined, so it also tries the taken ones.
func (s *Service) leaveOthers(ctx context.Context, app, user string, taken []string) error {
	all, err := s.conversations(ctx, app, user, true)
	names := slices.Clone(taken)
	for _, c := range all {
		names = append(names, c.Room)
	}
	followed, threadsErr := s.roomsOfThreads(ctx, app, user)
	names = append(names, followed...)
	slices.Sort(names)
	stays := func(name string) bool { return s.cfg.Access.MaySeeRoom(app, user, name) }
	names = slices.DeleteFunc(slices.Compact(names), stays)
	if err := s.barImports(ctx, app, user, names); err != nil {
		return err
	}
	return cmp.Or(err, threadsErr, forEachRoom(names, func(_ int, name string) error {
		kick := room.Command{
			ID: room.ID{App: app, Room: name}, User: directory.SystemApp, Kind: room.Kick, Rank: room.Owner,
			Detail: &room.Detail{Subject: user},
		}
		return s.submit(ctx, kick, wire.CodeConflict, wire.CodeNotFound, wire.CodeDeleted)
	}))
}
