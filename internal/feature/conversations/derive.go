package conversations

import (
	"context"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// item is a conversation that is being derived.
type item struct {
	target
	inbox  *inboxView
	stored *wire.Event
	peerop.StoredEntry
	result peerop.DerivedEntry
	// changes is Service.Changes of the room, before it was read.
	changes uint32

	watched *entry  // nil unless it belongs to a live list
	tallied bool    // it belongs to a badge
	source  *source // where the room is watched; nil = in a local replica
	remote  bool
	cutOff  bool // from the group's leader, so a replica that answers may be far behind
}

func newItem(inbox *inboxView, stored *wire.Event) *item {
	it := &item{inbox: inbox, stored: stored}
	it.User, it.Entry.Conversation = ownerOf(inbox.id), *stored.Detail.Conversation.Known()
	it.id = room.ID{App: inbox.id.App, Room: it.Entry.Room}
	removeTexts(&it.Entry.Conversation) // the room has them
	return it
}

// readItems returns all conversations of an inbox, and a page with its scheduled messages.
func (s *Service) readItems(ctx context.Context, inbox room.ID, linearizable bool) ([]*item, *wire.Page, error) {
	view := &inboxView{id: inbox}
	page, _, err := s.readInbox(ctx, view, linearizable)
	if err != nil {
		return nil, nil, err
	}
	return takeItems(view, page), page, nil
}

// takeItems removes the conversations from a page of an inbox, and returns them.
func takeItems(view *inboxView, page *wire.Page) (items []*item) {
	for _, e := range page.Events {
		if !isScheduled(e) {
			items = append(items, newItem(view, e))
		}
	}
	page.Events = slices.DeleteFunc(page.Events, func(e *wire.Event) bool { return !isScheduled(e) })
	return items
}

// derive sets the results of items, which must belong to one app.
func (s *Service) derive(ctx context.Context, items []*item) {
	items = slices.DeleteFunc(slices.Clone(items), s.fromMirror)
	slices.SortFunc(items, func(a, b *item) int { return strings.Compare(a.id.Room, b.id.Room) }) // a replica loads each room once
	scatter(ctx, s.cfg.Router, items, s.deriveBatch)
}

// follows reports whether the item's entry is derived again after each change of its room.
func (it *item) follows() bool { return it.tallied || it.watched != nil && it.CatchUp == 0 }

// maxRequestSeqs limits the seqs in the entries of one request, which must fit into a frame.
const maxRequestSeqs = 20_000

// derivation is one replica's answer for a batch.
type derivation struct {
	results []peerop.DerivedEntry
	mirrors []*mirror // by item; nil if it has none
	source  *source
	remote  bool
}

func (s *Service) deriveBatch(ctx context.Context, group uint32, batch []*item) error {
	cutOff := s.cfg.Router.NeededGroupCutOff(group)
	for _, it := range batch {
		it.cutOff, it.changes = cutOff, s.Changes(it.id)
	}
	s.derived.Add(uint64(len(batch)))
	// A watch at the leader does not depend on a follower, which could stall unnoticed.
	choice := router.ReplicaChoice{Room: batch[0].id, Group: group, PreferLeader: batch[0].watched != nil || batch[0].tallied}
	d, err := router.CallReplica(ctx, s.cfg.Router, choice, func(ctx context.Context, node string) (derivation, error) {
		return s.deriveAt(ctx, node, group, batch)
	})
	if err != nil {
		return err
	}
	for i, it := range batch {
		it.result, it.found, it.source, it.remote = d.results[i], d.results[i].Found, d.source, d.remote
		if d.mirrors != nil && d.mirrors[i] != nil {
			s.mirrors.remember(d.mirrors[i], it)
		}
	}
	return nil
}

// deriveAt asks one node. It leaves the items unchanged, because another may be asked meanwhile.
func (s *Service) deriveAt(ctx context.Context, node string, group uint32, batch []*item) (d derivation, err error) {
	c := s.cfg.Cluster
	d.remote = node != c.Node
	args := peerop.DeriveEntriesArgs{App: batch[0].id.App, Group: group, Entries: make([]*peerop.StoredEntry, len(batch))}
	entries, seqs := make([]peerop.StoredEntry, len(batch)), 0
	for i, it := range batch {
		entries[i], args.Entries[i] = it.StoredEntry, &entries[i]
		entries[i].NoText = d.remote && !c.AllowsTransit(it.id, group, c.Region)
		seqs += len(it.Entry.Own) + len(it.Entry.Mentions) + len(it.Entry.Hidden)
	}
	seqs += blockedSeqs * s.attachBlocks(node, batch, entries)
	if d.remote && seqs > maxRequestSeqs {
		return d, wire.TooLarge("a batch of conversations", uint64(seqs), maxRequestSeqs)
	}
	watches := batch[0].watched != nil || batch[0].tallied && !c.BeyondUplink(node) // an uplink must stay quiet
	if d.remote && watches {
		d.source = s.sourceAt(node)
		args.Session, d.mirrors = d.source.session, s.openMirrors(origin{d.source, group, s.cfg.Keys.Ring()}, batch, entries)
		if batch[0].tallied {
			s.keepForBadges(d.source)
		}
	}
	d.results, err = call(ctx, s, node, peerop.DeriveEntries, args, len(batch))
	return d, err
}

// openMirrors asks for lasting watches in the entries of a request, and returns the mirrors of their rooms.
func (s *Service) openMirrors(from origin, batch []*item, entries []peerop.StoredEntry) []*mirror {
	if s.cfg.Cluster.BeyondUplink(from.source.node) || !s.cfg.Cluster.Supports(directory.LevelRelease06) {
		return nil
	}
	opened := make([]*mirror, len(batch))
	for i, it := range batch {
		entries[i].Lasting = it.follows() && !entries[i].NoText
		if entries[i].Lasting && it.id != it.inbox.id {
			opened[i] = s.mirrors.open(it.id, from)
		}
	}
	return opened
}

func (it *item) stale() bool { return !it.reached || it.result.Unreadable }

// membership identifies a user's entry for a room.
type membership struct {
	id   room.ID
	user string
}

// conversation returns the best known state of a derived item.
func (s *Service) conversation(ctx context.Context, it *item) *room.Conversation {
	if !s.cfg.MaySeeRoom(it.id.App, it.User, it.id.Room) { // the room itself may be public
		return &room.Conversation{Room: it.id.Room, Role: room.Outsider, Epoch: it.Entry.Epoch, Head: it.Entry.Head}
	}
	c := it.withoutBlockedPreview(s.derivedState(ctx, it))
	c.ReturnIfDue() // last, because a blocked user's mention must not count
	return c
}

func (s *Service) derivedState(ctx context.Context, it *item) *room.Conversation {
	if it.stale() {
		return s.lastKnownState(it)
	}
	if it.result.Entry == nil {
		return it.stored.Detail.Conversation.Known()
	}
	c := &it.result.Entry.Conversation
	c.Room = it.id.Room // a site has no say in other rooms
	if len(it.result.Mentions) > 0 {
		s.dropMentions(ctx, it.inbox, c, it.result.Mentions)
	}
	if it.remote && c.Head > it.Entry.Head {
		known := *c
		known.Last.Text, known.Last.Preview = "", "" // no deletion would reach them
		b, _ := wire.ConversationOf(&known).MarshalVT()
		s.lastKnown.put(membership{it.id, it.User}, b, len(b))
	}
	return c
}

// lastKnownState returns the stored entry, with any later state of its room that this node has seen.
func (s *Service) lastKnownState(it *item) *room.Conversation {
	c := it.stored.Detail.Conversation.Known()
	var cached wire.Conversation
	b, ok := s.lastKnown.get(membership{it.id, it.User})
	if !ok || cached.UnmarshalVT(b) != nil || cached.HeadSeq <= c.Head || cached.Epoch < c.Epoch {
		return c
	}
	known := cached.Known().Marked(&room.Detail{Key: room.MarkRead, Conversation: c})
	copyMarks(&known, c)
	return &known
}

// changedAt returns when a conversation last changed for its user, in Unix milliseconds.
func (it *item) changedAt(c *room.Conversation) int64 {
	if it.stored.Kind == wire.Kind_KIND_NEWS && c.Last.Seq > c.Read { // the inbox may have got that message much later
		return int64(c.Last.TS)
	}
	return max(it.stored.TsMs, int64(c.Last.TS))
}

// event returns a conversation as clients get it.
func (it *item) event(c *room.Conversation) *wire.Event {
	entry, threads := entryOf(c), it.inbox.threads[c.Room]
	if n := len(c.Own); n > 0 {
		entry.OwnMore, entry.OwnUpto = c.OwnMore+uint64(n), max(c.OwnUpto, c.Own[n-1])
	}
	entry.Own, entry.Alerts, entry.AlertsChanged = nil, nil, 0 // only the inbox needs them
	entry.UnreadReplies, entry.UnreadThreads, entry.Stale = threads.Replies, threads.Threads, it.stale() || it.cutOff
	if !entry.Stale && !c.Over() { // nobody could join a call that is out of reach
		entry.GroupCall = it.result.GroupCall
	}
	SetVersion(entry)
	return &wire.Event{Seq: it.stored.Seq, TsMs: it.changedAt(c), User: it.User, Kind: wire.Kind_KIND_NEWS, Detail: &wire.Detail{Conversation: entry, Silent: true}}
}

func entryOf(c *room.Conversation) *wire.Conversation {
	entry := wire.ConversationOf(c)
	if entry.Last != nil {
		entry.Last.Preview = c.Last.PreviewText()
	}
	return entry
}

// A version is a hash of the room's name, followed by stateBits of a hash of the entry.
const stateBits = 29

// SetVersion sets the version of an entry from its other fields.
func SetVersion(entry *wire.Conversation) {
	entry.Version = 0
	b, _ := entry.MarshalVT() // it cannot fail
	entry.Version = roomBits(entry.Room)<<stateBits | uint64(crc32.ChecksumIEEE(b))%(1<<stateBits) | 1
}

func roomBits(name string) uint64 {
	return uint64(crc32.ChecksumIEEE([]byte(name))) % (1 << (53 - stateBits))
}
