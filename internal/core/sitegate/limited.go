package sitegate

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// lookupTimeout limits the lookups for a frame that has no context of its own.
const lookupTimeout = 3 * time.Second

// Users knows which users and rooms belong to limited sites. Package limited implements it.
type Users interface {
	// Owns reports whether a site is a user's home, and MayClaim whether it may become that.
	Owns(ctx context.Context, site, app, user string) (bool, error)
	MayClaim(ctx context.Context, site, app, user string) (bool, error)
	// Access returns what a site may read of a room in a group. With group 0 it finds the room.
	Access(ctx context.Context, site string, id room.ID, group uint32) (peerop.RoomAccess, error)
	// NoteReader gives Access a hint.
	NoteReader(site string, id room.ID, user string)
	// Stored returns whether the local replica of a group has a room, or else where it redirects to.
	Stored(group uint32, id room.ID) (exists bool, redirect uint32, err error)
	// GroupOf returns the group that has a room, or may create it.
	GroupOf(ctx context.Context, id room.ID) (uint32, error)
	// Mark names the webhooks and consumers of a command, which a limited site does not know.
	Mark(*room.Command)
}

// SetUsers completes the Gate. Call it before the node runs.
func (g *Gate) SetUsers(u Users) { g.users = u }

// A limit checks one request of, or for, a limited site, after the checks that apply to all sites.
// A failed lookup counts as a no, and its error then replaces the refusal.
type limit struct {
	scope
	ctx   context.Context
	users Users
	err   error
}

func (g *Gate) limitOf(ctx context.Context, s scope) *limit {
	return &limit{scope: s, ctx: ctx, users: g.users}
}

func (l *limit) verdict(ok bool) error {
	if ok {
		return nil
	}
	return cmp.Or(l.err, error(errRefused))
}

func (l *limit) noted(ok bool, err error) bool {
	if err != nil && l.err == nil {
		l.err = wire.Errorf(wire.CodeStale, "cannot check the request of the limited site %q: %v", l.site.Name, err).After(cluster.RetryDelay)
	}
	return ok && err == nil
}

// owns reports whether the site is a user's home.
func (l *limit) owns(app, user string) bool {
	return l.noted(l.users.Owns(l.ctx, l.site.Name, app, user))
}

// actsAs is owns for a write. That of a new user is to be repeated, because the claim may be on its way.
func (l *limit) actsAs(app, user string) bool {
	if l.owns(app, user) {
		return true
	}
	if l.err == nil && l.noted(l.users.MayClaim(l.ctx, l.site.Name, app, user)) {
		l.err = wire.Errorf(wire.CodeStale, "the limited site %q is not yet the home of %q: the user's token needs the claim home", l.site.Name, user).After(time.Second)
	}
	return l.err == nil && l.owns(app, user) // the claim may have arrived meanwhile
}

func (l *limit) access(id room.ID, group uint32) peerop.RoomAccess {
	access, err := l.users.Access(l.ctx, l.site.Name, id, group)
	access.Readable = l.noted(access.Readable, err)
	return access
}

// reads reports whether a room is the site's own, or one of its users may read it.
func (l *limit) reads(app, name string) bool {
	return l.access(room.ID{App: app, Room: name}, 0).Readable
}

// readsAs reports whether the site may read a room with the rights of a user, or of a backend for "".
func (l *limit) readsAs(app, name, user string) bool {
	if l.owns(app, user) {
		return true
	}
	access := l.access(room.ID{App: app, Room: name}, 0)
	return access.Readable && access.Floor == 0
}

// holds reports whether the site can be right in saying that it has a room.
func (l *limit) holds(app, name string) bool {
	if l.site.Names(name) || !l.site.MayStore(name) {
		return l.site.Names(name)
	}
	if slices.ContainsFunc(room.Parties(name), func(user string) bool { return l.owns(app, user) }) {
		return true
	}
	return l.state.WasHome(app, name, l.site.Name) || l.access(room.ID{App: app, Room: name}, 0).Own
}

// checkLimited checks a frame that has passed checkFrame. The frames from the site that may need many
// lookups are left to limitedBackend.
func (g *Gate) checkLimited(s scope, f *wire.Frame, d direction) error {
	if !s.site.Limited {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	if d == toSite {
		return g.limitOf(ctx, s).checkSent(f)
	}
	return g.limitOf(ctx, s).checkReceived(f)
}

func (l *limit) checkReceived(f *wire.Frame) error {
	switch b := f.Body.(type) {
	case *wire.Frame_Ping, *wire.Frame_Compression, *wire.Frame_Unfollow:
		return nil
	case *wire.Frame_Query, *wire.Frame_Propose, *wire.Frame_Follow, *wire.Frame_History: // see limitedBackend
		return nil
	case *wire.Frame_Aggregate: // it has no ID, so an error would end the session
		l.trimSignals(b.Aggregate)
		return nil
	case *wire.Frame_Append:
		return l.verdict(b.Append.Rank <= wire.Role_ROLE_OUTSIDER && l.owns(b.Append.App, b.Append.ActAs))
	case *wire.Frame_CancelStream:
		return l.verdict(b.CancelStream.Rank == 0 && l.owns(b.CancelStream.App, b.CancelStream.ActAs))
	case *wire.Frame_ReadStream:
		access := l.access(room.ID{App: b.ReadStream.App, Room: b.ReadStream.Room}, 0)
		return l.verdict(access.Readable && b.ReadStream.Seq >= access.Floor && b.ReadStream.Seq <= access.Head)
	}
	return errRefused
}

func (l *limit) checkSent(f *wire.Frame) error {
	switch b := f.Body.(type) {
	case *wire.Frame_Query:
		check := limitedRules[b.Query.What].toSite
		return l.verdict(check != nil && check(l, b.Query))
	case *wire.Frame_Propose:
		c, _ := room.DecodeCommand(b.Propose.Command) // checkProposal has decoded it
		hasContent := c.Kind < room.Claim || c.Kind == room.Adopt || c.Kind == room.Arrive
		return allowIf(!hasContent || l.site.MayStore(c.ID.Room))
	case *wire.Frame_Append:
		return allowIf(l.site.MayStore(b.Append.Room))
	case *wire.Frame_Aggregate:
		return allowIf(b.Aggregate.User != "" || len(b.Aggregate.Watched) > 0 || l.site.MayStore(b.Aggregate.Room))
	case *wire.Frame_Ping, *wire.Frame_Compression, *wire.Frame_Unfollow, *wire.Frame_Copy,
		*wire.Frame_Follow, *wire.Frame_History, *wire.Frame_ReadStream, *wire.Frame_CancelStream: // they have no content
		return nil
	}
	return errRefused
}

// trimSignals leaves the signals of the site's own users. For a room that the site may not read, it
// also withdraws the request for those of others.
func (l *limit) trimSignals(a *wire.Aggregate) {
	foreign := func(user string) bool { return !l.owns(a.App, user) }
	if a.User == "" && len(a.Watched) == 0 && !l.reads(a.App, a.Room) {
		a.Over = true
		a.Shares, a.Talks = nil, nil
	}
	a.Seen = nil
	a.Shares = slices.DeleteFunc(a.Shares, func(s *wire.Share) bool {
		s.Typing = slices.DeleteFunc(s.Typing, foreign)
		return !l.hasNode(s.Node) || a.User != "" && foreign(a.User)
	})
	a.Talks = slices.DeleteFunc(a.Talks, func(t *wire.Talk) bool {
		t.Lines = slices.DeleteFunc(t.Lines, func(line *wire.Line) bool { return foreign(line.User) })
		return !l.hasNode(t.Node)
	})
}

// checkLimitedAnswer checks an answer that has passed checkAnswer, and removes the rooms that the site
// cannot have.
func (g *Gate) checkLimitedAnswer(s scope, request, answer *wire.Frame) bool {
	if !s.site.Limited {
		return true
	}
	switch b := answer.Body.(type) {
	case *wire.Frame_Answer:
		if trim := limitedRules[request.GetQuery().GetWhat()].answer; trim != nil {
			ctx, cancel := context.WithTimeout(context.Background(), cluster.RequestTimeout)
			defer cancel()
			var err error
			b.Answer.Json, err = trim(g.limitOf(ctx, s), request.GetQuery(), b.Answer.GetJson())
			return err == nil
		}
	case *wire.Frame_Parts:
		return every(b.Parts.GetParts(), func(p *wire.Part) bool { return s.site.MayStore(p.GetRoom()) })
	case *wire.Frame_Page:
		if !s.site.MayStore(request.GetHistory().GetRoom()) {
			b.Page = &wire.Page{Epoch: b.Page.GetEpoch(), Placement: b.Page.GetPlacement()}
		}
	}
	return true
}
