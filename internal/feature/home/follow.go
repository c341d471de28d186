package home

import (
	"context"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Rooms follow the homes in inboxes by ordinary moves, so a late or missing move costs only locality.
// A consumer on a room's leader remembers that the room must be checked. An ordinary node decides,
// because a site may not read other sites' users.

const (
	consumerName = "homes"
	// maxConcurrentRooms limits the inboxes and new direct conversations that a node checks at once.
	maxConcurrentRooms = 16
	// maxFollowRetryDelay is the longest pause for a room whose home or group is offline.
	maxFollowRetryDelay = 5 * time.Minute
	// followWait is how long one call of peerop.FollowHomes waits for a move.
	followWait = 5 * time.Second
)

// wants selects the commands that may create a direct conversation. [Service.write] marks inboxes.
func (s *Service) wants(_ directory.App, c *room.Command) bool {
	state := s.cfg.Cluster.State()
	if !followsInboxes(state, c.ID) || isInbox(c.ID) {
		return false
	}
	loc, _ := s.cfg.Router.Known(c.ID)
	return !loc.Exists
}

// followsInboxes reports whether only the homes in inboxes can place a room.
func followsInboxes(state *directory.State, id room.ID) bool {
	if !state.HomesInInboxes(id.App) {
		return false
	}
	_, companion := room.CompanionOf(id.Room) // it follows its room
	return !companion && state.MayFollowHome(id.App, id.Room) && !state.FollowsHome(id.App, id.Room)
}

func isInbox(id room.ID) bool {
	users := room.Parties(id.Room)
	return len(users) == 1 && id == inboxOf(id.App, users[0])
}

// progress is the consumer's state of a room.
type progress struct {
	failures int
	version  uint64          // of the inbox's record
	followed map[string]bool // the rooms that have followed that version
}

// visit is the consumer. A room that moves takes its backlog along, so its new leader continues.
func (s *Service) visit(ctx context.Context, r consumer.Range, state *any) (consumer.Result, error) {
	p, _ := (*state).(*progress)
	if p == nil {
		p = new(progress)
		*state = p
	}
	err := s.follow(ctx, r.ID)
	if err == nil && isInbox(r.ID) {
		err = s.followInbox(ctx, r.ID, p)
	}
	if err != nil {
		s.cfg.Log.Debug("a room cannot follow the home of its users yet", "app", r.ID.App, "code", wire.Code(err))
		p.failures++
		return consumer.Result{RetryAt: time.Now().Add(consumer.RetryDelay(time.Second, maxFollowRetryDelay, p.failures))}, nil
	}
	*p = progress{}
	return consumer.Result{Delivered: r.Head}, nil
}

// followInbox makes the direct conversations of an inbox's user follow, and marks the home as ready.
func (s *Service) followInbox(ctx context.Context, inbox room.ID, p *progress) (failure error) {
	user := room.Parties(inbox.Room)[0]
	h, err := s.read(ctx, inbox.App, user, false)
	if err != nil || h.Ready || h.version == 0 || s.beingErased(inbox.App, user, h) {
		return err
	}
	if p.version != h.version {
		p.version, p.followed = h.version, map[string]bool{}
	}
	rooms, err := s.directRooms(ctx, inbox, user)
	if err != nil {
		return err
	}
	for _, name := range rooms {
		if p.followed[name] {
			continue
		}
		err := s.follow(ctx, room.ID{App: inbox.App, Room: name})
		if p.followed[name] = err == nil; err != nil {
			failure = err // the others need not wait for this one
		}
	}
	if failure != nil {
		return failure
	}
	h.Ready = true
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	return s.write(ctx, inbox.App, user, h)
}

// directRooms returns the direct conversations that an inbox lists, and those that hold its blocks.
func (s *Service) directRooms(ctx context.Context, inbox room.ID, user string) (rooms []string, _ error) {
	for after := uint64(0); ; {
		page, err := s.cfg.Router.Read(ctx, inbox, &wire.History{Entries: true, AfterSeq: after}, wire.PageBytes)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Events {
			if _, party := room.Private(e.Detail.GetConversation().GetRoom(), user); party {
				rooms = append(rooms, e.Detail.Conversation.Room)
			}
			after = e.Seq
		}
		if page.LastSeq == page.HeadSeq || len(page.Events) == 0 {
			break
		}
	}
	blocks, err := s.cfg.Router.Records(ctx, inbox.App, user, room.RecordBlocks, "", false)
	for _, e := range blocks {
		rooms = append(rooms, room.DirectID(user, e.Detail.Subject))
	}
	return rooms, err
}

// follow returns once a room is where its users' homes place it.
func (s *Service) follow(ctx context.Context, id room.ID) (err error) {
	for done := false; !done && err == nil; {
		attempt, cancel := context.WithTimeout(ctx, followWait+cluster.RequestTimeout)
		done, err = inCloud(attempt, s, peerop.FollowHomes, peerop.FollowHomesArgs{App: id.App, Room: id.Room})
		cancel()
	}
	return err
}

// followHere handles peerop.FollowHomes.
func (s *Service) followHere(ctx context.Context, _ relay.Peer, a peerop.FollowHomesArgs) (done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	id := room.ID{App: a.App, Room: a.Room}
	region, err := s.destination(ctx, id)
	if err != nil || region == "" {
		return err == nil, err
	}
	for end := time.Now().Add(followWait); !done && err == nil && time.Now().Before(end); {
		err = inboxRetries.Do(ctx, func() (err error) {
			done, err = s.moveToward(ctx, id, region)
			return err
		})
	}
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
		return true, nil
	}
	return done, err
}

// errWaiting is not marked as retryable, so that only the consumer retries, after a longer pause.
var errWaiting = &wire.Error{Code: wire.CodeUnavailable, Message: "the room's group or home is offline, or moves are paused"}

// moveToward continues a room's move to a region, and reports whether it is there.
//
// Between two homes the room passes through the group that creates it. That group's redirect thus
// always names the room's group, and no lookup needs a former home.
func (s *Service) moveToward(ctx context.Context, id room.ID, region string) (bool, error) {
	rt, state := s.cfg.Router, s.cfg.Cluster.State()
	// The read follows redirects. An offline site's copy can still tell that the room is there.
	page, err := rt.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: !rt.RoomCutOff(id)}, 0)
	if err != nil || page.HeadSeq == 0 {
		return err == nil, err
	}
	from, _ := state.Group(rt.LikelyGroup(id))
	if hasArrived(state, id, from, region) {
		return true, nil
	}
	if origin := originOf(state, id); from.Pool() != origin {
		region = origin
	}
	if to, _ := state.Home(id.App, id.Room, region); state.Paused() || rt.GroupCutOff(to) || rt.GroupCutOff(from.ID) {
		return false, errWaiting
	}
	_, err = query.CallLeader(ctx, s.cfg.Registry, from.ID, admin.MoveRoom, admin.MoveRoomArgs{App: id.App, Room: id.Room, Region: region, From: &from.ID})
	return false, err
}

// hasArrived reports whether a room in a group needs no move toward a region. With directory.GlobalRegion,
// any group outside a site will do, because locality then places the room.
func hasArrived(state *directory.State, id room.ID, in directory.Group, region string) bool {
	if region == directory.GlobalRegion {
		return !state.IsSite(in.Region)
	}
	group, err := state.Home(id.App, id.Room, region)
	target, _ := state.Group(group)
	return in.Pool() == region || err == nil && in.Pool() == target.Pool()
}

// originOf returns the region in which a room is created.
func originOf(state *directory.State, id room.ID) string {
	group, _ := state.Locate(id.App, id.Room)
	g, _ := state.Group(group)
	return g.Pool()
}

// RegionOf returns the region in which the homes in its users' inboxes place a room, or "" if they
// do not decide that.
func (s *Service) RegionOf(ctx context.Context, id room.ID) (string, error) {
	region, err := s.destination(ctx, id)
	if region == directory.GlobalRegion {
		return "", err
	}
	return region, err
}

// destination is [Service.RegionOf], but returns directory.GlobalRegion if the users' homes differ or were
// cleared, and a global group creates the room.
func (s *Service) destination(ctx context.Context, id room.ID) (region string, _ error) {
	state := s.cfg.Cluster.State()
	if !followsInboxes(state, id) {
		return "", nil
	}
	chosen, homes := false, map[string]bool{}
	for _, user := range room.Parties(id.Room) {
		h, err := s.homeOf(ctx, id.App, user)
		if err != nil || s.beingErased(id.App, user, h) {
			return "", err
		}
		if chosen = chosen || h.version > 0; h.Region != "" {
			region, homes[h.Region] = h.Region, true
		}
	}
	if !chosen {
		return "", nil
	}
	if _, err := state.Home(id.App, id.Room, region); len(homes) != 1 || err != nil {
		return originOf(state, id), nil
	}
	return region, nil
}

// beingErased reports whether a user's rooms must stay, because one that moves could escape the
// erasure. A successor's home ends that.
func (s *Service) beingErased(app, user string, h record) bool {
	at := s.cfg.Revocations.ErasedAt(app, user, s.cfg.Cluster.Now().UnixMilli())
	return at > 0 && h.At <= at+1
}
