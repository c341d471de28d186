package inbox

import (
	"cmp"
	"encoding/base64"
	"slices"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A site has no replica of the inboxes of visitors, whose home is elsewhere. Its nodes therefore
// keep the entries that visitors read or mark there. The copies have no previews or titles, which
// would have to follow the deletion of their sources.

func (s *Service) keepsCopyOf(inbox room.ID) bool {
	return s.cfg.Cluster.AtSite() && !s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(inbox))
}

func (s *Service) savedList(app, user string) []*wire.Event {
	return decodeList(s.cfg.Local.Get(localstore.Conversations.Key(app, user)))
}

func decodeList(value string) []*wire.Event {
	page := new(wire.Page)
	if b, err := base64.StdEncoding.DecodeString(value); err != nil || page.UnmarshalVT(b) != nil {
		return nil
	}
	return page.Events
}

// updateList changes the saved entries, which it passes by room.
func (s *Service) updateList(app, user string, change func(map[string]*wire.Event)) {
	_ = s.cfg.Local.Update(localstore.Conversations.Key(app, user), func(old string) (string, error) { // a copy is optional
		byRoom := map[string]*wire.Event{}
		for _, e := range decodeList(old) {
			byRoom[e.Detail.Conversation.Room] = e
		}
		change(byRoom)
		var entries []*wire.Event
		for _, e := range byRoom {
			entries = append(entries, e)
		}
		slices.SortFunc(entries, func(a, b *wire.Event) int {
			return cmp.Or(cmp.Compare(b.TsMs, a.TsMs), cmp.Compare(a.Detail.Conversation.Room, b.Detail.Conversation.Room))
		})
		b, err := (&wire.Page{Events: entries[:min(len(entries), maxListedRooms)]}).MarshalVT()
		return base64.StdEncoding.EncodeToString(b), err
	})
}

// saveList saves the entries of a page. If it is the complete list, they replace all others.
func (s *Service) saveList(inbox room.ID, user string, page *wire.Page, complete bool) {
	if !s.keepsCopyOf(inbox) {
		return
	}
	s.updateList(inbox.App, user, func(byRoom map[string]*wire.Event) {
		if complete {
			clear(byRoom)
		}
		for _, e := range page.Events {
			if c := e.Detail.GetConversation().Known(); c != nil && e.Kind != wire.Kind_KIND_LATER {
				c.Last, c.Title, c.Picture = room.Glimpse{}, "", ""
				saved := wire.ConversationOf(c)
				saved.UnreadMessages = e.Detail.Conversation.UnreadMessages // a refreshed entry omits Own
				byRoom[c.Room] = &wire.Event{TsMs: e.TsMs, Detail: &wire.Detail{Conversation: saved}}
			}
		}
	})
}

// PreSend returns the step that checks where a scheduled message would wait, and applies marks to this
// node's copies of lists.
func (s *Service) PreSend() router.Step {
	return router.Step{Name: "marks", Plan: func(c room.Command) (router.Plan, error) {
		if s.schedulesRestricted(&c) {
			return router.Plan{Command: c, Wait: s.checkScheduled}, nil
		}
		if c.Kind == room.Mark && c.ID.Room == room.InboxID(c.User) && s.keepsCopyOf(c.ID) {
			s.saveMark(c.ID.App, c.User, c.Detail)
		}
		return router.Plan{Command: c}, nil
	}}
}

func (s *Service) saveMark(app, user string, mark *room.Detail) {
	s.updateList(app, user, func(byRoom map[string]*wire.Event) {
		name := mark.Conversation.Room
		if byRoom[name] == nil {
			byRoom[name] = &wire.Event{TsMs: s.cfg.Cluster.Now().UnixMilli(), Detail: &wire.Detail{Conversation: &wire.Conversation{Room: name}}}
		}
		byRoom[name].Detail.Conversation = marked(byRoom[name].Detail.Conversation, mark)
	})
}
