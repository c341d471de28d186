package missed

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/profile/mention"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// section is a mail's part about one conversation. It has only what may leave the cluster.
type section struct {
	room     string
	direct   bool
	title    string // "" = withheld, or it has none
	messages []excerpt
}

// excerpt is a message in a mail.
type excerpt struct {
	reference
	author, text string // "" = withheld
}

func (c section) isDue(now int64) bool {
	return slices.ContainsFunc(c.messages, func(m excerpt) bool { return m.Due <= now })
}

func (c section) references() (all []reference) {
	for _, m := range c.messages {
		all = append(all, m.reference)
	}
	return all
}

// readRooms returns the sections of a mail, and adds the messages that are gone to finished. The error is
// that of a room that it has left out.
func (s *Service) readRooms(
	ctx context.Context, inbox room.ID, rooms []*unreadRoom, finished selection,
) ([]section, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*cluster.RequestTimeout)
	defer cancel()
	privacy, err := s.cfg.Push.Privacy(ctx, inbox.App)
	if err != nil {
		return nil, err
	}
	s.refresh(ctx, inbox, rooms)
	results, failures := make([]section, len(rooms)), make([]error, len(rooms))
	var reads sync.WaitGroup
	for i, u := range rooms {
		reads.Go(func() { results[i], failures[i] = s.readRoom(ctx, inbox, u, privacy) })
	}
	reads.Wait()
	var sections []section
	for i, u := range rooms {
		if failures[i] != nil {
			continue
		}
		finished.add(u.entry.Room, without(u.references, results[i].references()))
		if len(results[i].messages) > 0 {
			sections = append(sections, results[i])
		}
	}
	return sections, cmp.Or(failures...)
}

// refresh brings entries up to their rooms' current titles, members and deletions. That also works for a
// room whose content must not pass through this node.
func (s *Service) refresh(ctx context.Context, inbox room.ID, rooms []*unreadRoom) {
	page := new(wire.Page)
	for _, u := range rooms {
		detail := &wire.Detail{Conversation: wire.ConversationOf(u.entry)}
		page.Events = append(page.Events, &wire.Event{Kind: wire.Kind_KIND_NEWS, Detail: detail})
	}
	s.cfg.Lists.Refresh(ctx, inbox, page, func(*wire.Event) bool { return true })
	for i, u := range rooms {
		u.entry = page.Events[i].Detail.Conversation.Known()
	}
}

// readRoom returns the messages that the user can still read. It asks the room's leader first, so that it
// misses no deletion and no edit.
func (s *Service) readRoom(ctx context.Context, inbox room.ID, u *unreadRoom, privacy string) (section, error) {
	id, user := room.ID{App: inbox.App, Room: u.entry.Room}, ownerOf(inbox)
	c := section{room: id.Room, direct: room.Parties(id.Room) != nil}
	head, err := s.cfg.Router.Read(ctx, id, &wire.History{User: user, Limit: router.HeadOnly, Linearizable: true}, 0)
	if err != nil || head.Deleted || head.Barred || u.entry.Over() {
		return c, err
	}
	location, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return c, err
	}
	// The app's privacy level can lift this rule for push, whose payloads may be encrypted. A mail is not.
	if !residency.MayPush(s.cfg.Cluster.State(), id.App, id.Room, location.Group) {
		privacy = admin.PushPrivacyNone
	}
	if privacy != admin.PushPrivacyNone && !head.Encrypted && !c.direct {
		c.title = u.entry.Title
	}
	mayRead := s.cfg.Cluster.AllowsTransit(id, location.Group, s.cfg.Cluster.Region)
	for _, m := range u.references {
		if isWithdrawn(u.entry, m) {
			continue
		}
		var stored *wire.Event
		if mayRead {
			stored, err = s.cfg.Router.ReadMessage(ctx, id, user, m.Thread, m.Seq, head.HeadSeq)
			if err != nil {
				return c, err
			}
			if stored.GetSeq() != m.Seq {
				continue
			}
		}
		e := excerpt{reference: m}
		if privacy != admin.PushPrivacyNone {
			e.author = cmp.Or(s.cfg.Profiles.Name(ctx, id.App, m.User), mention.Unnamed(m.User))
		}
		if privacy == admin.PushPrivacyText && !head.Encrypted && stored != nil {
			e.text = s.textOf(ctx, id.App, stored.Room())
		}
		c.messages = append(c.messages, e)
	}
	return c, nil
}

// textOf withholds the text of a message that expires, because a mail would keep it.
func (s *Service) textOf(ctx context.Context, app string, e room.Event) string {
	if e.Detail != nil && e.Detail.TTL != 0 {
		return ""
	}
	return s.cfg.Profiles.WithNames(ctx, app, room.ReadableText(&e), mention.In(&e))
}
