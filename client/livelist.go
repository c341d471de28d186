package client

import (
	"maps"
	"slices"

	"github.com/starling-im/starling/wire"
)

// maxKnownConversations limits the entries whose versions a client remembers for a reconnect.
const maxKnownConversations = 5000

// Derived reads an inbox without first writing new messages to it. With [Range.Newest], the
// conversations are derived from their rooms and ordered by their Time, and [Page.First] is only a
// cursor for [Range.Before].
func Derived() HistoryOption { return func(h *wire.History) { h.Derived = true } }

// WithConversations makes a subscription to an inbox call each with the conversations that change, in
// rooms of any size. One that the user is no longer in has RoleOutsider or RoleBanned. known are the
// entries that the caller has from [Client.Conversations]; the first calls correct them, and add any
// missing ones of the newest 200. each must not block or use the Follow, and is never called
// concurrently.
//
// The subscription's events must still be read, but their conversations may be outdated. Below
// feature level 4, each gets just those conversations.
func WithConversations(known []Conversation, each func([]Conversation)) FollowOption {
	return func(f *Follow) {
		f.list = &liveList{each: each, versions: map[string]uint64{}}
		for i := range known {
			f.list.remember(&known[i])
		}
	}
}

// liveList is the state of WithConversations. The Follow's lock guards it.
type liveList struct {
	each     func([]Conversation)
	versions map[string]uint64 // by room
	live     bool              // the node sends ListUpdate frames
}

// options returns the request for l, which may be nil.
func (l *liveList) options() *wire.ListOptions {
	if l == nil {
		return nil
	}
	return &wire.ListOptions{Known: slices.DeleteFunc(slices.Collect(maps.Values(l.versions)), func(v uint64) bool { return v == 0 })}
}

func (l *liveList) remember(c *Conversation) {
	delete(l.versions, c.Room)
	if c.Role != RoleOutsider && c.Role != RoleBanned && len(l.versions) < maxKnownConversations {
		l.versions[c.Room] = c.version
	}
}

func (l *liveList) apply(update *wire.ListUpdate) {
	var changed []Conversation
	if len(update.Removed) > 0 {
		for room, version := range l.versions {
			if slices.Contains(update.Removed, version) {
				changed = append(changed, Conversation{Room: room, Role: RoleOutsider})
			}
		}
	}
	for _, e := range update.Events {
		if c := e.Detail.GetConversation(); c != nil && e.Kind != wire.Kind_KIND_LATER {
			changed = append(changed, *conversationOf(c))
		}
	}
	for i := range changed {
		l.remember(&changed[i])
	}
	if len(changed) > 0 {
		l.each(changed)
	}
}

// applyEvent takes the list from an inbox event if the node has no live lists, or cannot know of
// the entry because that has no version. l may be nil.
func (l *liveList) applyEvent(encoded []byte) {
	if l == nil {
		return
	}
	e, err := wire.DecodeEvent(encoded) // Follow.Next reports the error
	if version, known := l.versions[e.GetDetail().GetConversation().GetRoom()]; err == nil && (!l.live || known && version == 0) {
		l.apply(&wire.ListUpdate{Events: []*wire.Event{e}})
	}
}

// listUpdate handles a ListUpdate frame.
func (s *subscription) listUpdate(update *wire.ListUpdate) {
	s.f.mu.Lock()
	defer s.f.mu.Unlock()
	if s.f.sub == s && s.f.list != nil {
		s.f.list.apply(update)
	}
}
