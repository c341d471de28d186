package router

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// readLocal builds a page from the local replica of a group.
func (rt *Router) readLocal(id room.ID, group uint32, h *wire.History, maxBytes int) (*wire.Page, error) {
	page := new(wire.Page)
	var encoded [][]byte
	var floor uint64
	var settings []room.Event
	var elsewhere error
	dec := rt.cfg.Keys.Decrypter(id)
	fresh := rt.cfg.Replicas.Host().Fresh(group)
	err := rt.cfg.Replicas.Read(group, func(r consensus.Reader) {
		page.Epoch = room.Epoch(r, id)
		s, ok := room.Load(r, id)
		if !ok {
			private, party := room.Private(id.Room, h.User)
			page.Guarded, page.Barred = private, private && !party && h.User != ""
			if page.Moved, _ = room.Moved(r, id); page.Moved == 0 {
				elsewhere = rt.Elsewhere(r, id)
			}
			page.Placement = room.Placement(r)
			return
		}
		rt.describeRoom(page, r, dec.Decode, id, &s, h)
		if floor = floorOf(r, id, &s, h); h.Folded {
			page.CutSeq = max(s.Cut, floor) // clients page back until they reach it
		} else {
			page.FirstSeq = floor
		}
		if h.Limit == HeadOnly || page.Barred {
			return
		}
		if h.Entries {
			encoded = rt.readEntries(page, r, id, h.AfterSeq, maxBytes)
			return
		}
		limit := int(min(cmp.Or(h.Limit, wire.PageEvents), wire.PageEvents))
		if h.Records != nil || h.Threads != nil {
			readSelection(page, r, dec.Decode, id, h, limit, maxBytes)
			return
		}
		if h.FromMs > 0 { // a position below the floor would reveal when a hidden event happened
			h.AfterSeq = max(room.Before(r, replica.DecodeEvent, id, h.FromMs-1), max(floor, 1)-1)
		}
		if h.Folded {
			rt.readFolded(page, r, dec.Decode, id, h, limit, maxBytes)
			return
		}
		if encoded = room.Read(r, id, h.AfterSeq, limit, maxBytes); h.AfterSeq < floor {
			settings = room.SettingsOf(r, replica.DecodeEvent, id)
		}
	})
	if err == nil {
		err = cmp.Or(elsewhere, dec.Err())
	}
	if err == nil {
		if encoded, err = dec.All(encoded); h.Entries { // a list must be complete
			err = cmp.Or(err, dec.Err())
		}
	}
	if err != nil {
		return nil, err
	}
	setLocalAge(page, h.Linearizable, fresh)
	if page, err = withEvents(page, encoded); err == nil && floor > 0 && !h.Folded {
		withhold(page, settings, maxBytes)
	}
	return page, err
}

// describeRoom fills in the fields of a page that do not depend on its range.
func (rt *Router) describeRoom(page *wire.Page, r consensus.Reader, decode replica.Decoder, id room.ID, s *room.State, h *wire.History) {
	page.HeadSeq, page.Stay, page.Guarded, page.CutSeq, page.Deleted = s.Head, s.Stay, s.Guarded(), s.Cut, s.Deleted
	page.Barred = page.Guarded && h.User != "" && !room.MayRead(r, id, h.User)
	page.Silenced = s.Access == room.Direct && s.Marked && isBanned(r, id, h.User)
	page.Muted = h.Limit == HeadOnly && s.Silences(r, id, h.User, rt.cfg.Cluster.Now().UnixMilli())
	page.Encrypted = s.Encrypted
	if h.Limit == HeadOnly && h.User == "" {
		page.HeadMsgId = s.MsgID()
	}
	page.NoReceipts = s.Settings > 0 && room.Has(r, id, room.SettingReceipts)
	if c := h.Conversation.Known(); c != nil && !page.Barred {
		page.Conversation = readConversation(r, decode, id, h.User, *c)
	} else if s.Access == room.Inbox && !page.Barred {
		page.Seen = readLastSeen(r, decode, id)
	}
}

// setLocalAge sets the age of a page from a replica that was up to date at the time fresh, if ever.
func setLocalAge(page *wire.Page, linearizable bool, fresh time.Time) {
	switch {
	case linearizable:
		setAge(page, 0)
	case !fresh.IsZero():
		setAge(page, time.Since(fresh))
	}
}

// isBanned reports whether one of the two users of a direct room is banned there.
func isBanned(r consensus.Reader, direct room.ID, user string) bool {
	return slices.ContainsFunc(room.People(r, direct, "", 2), func(p room.Person) bool { return p.User == user && p.Role == room.Banned })
}

// setAge sets the age of a page, rounded up to milliseconds.
func setAge(page *wire.Page, age time.Duration) {
	ms := uint32(min((age+time.Millisecond-1)/time.Millisecond, math.MaxUint32))
	page.AgeMs = &ms
}

// withEvents adds events to an unfolded page.
func withEvents(page *wire.Page, encoded [][]byte) (*wire.Page, error) {
	for _, b := range encoded {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return nil, err
		}
		page.Events, page.HasMore = append(page.Events, e), e.Seq < page.HeadSeq
	}
	return page, nil
}

// readConversation returns an inbox's entry for a room. If id is the room itself,
// it returns the entry that a fully updated inbox would have.
func readConversation(r consensus.Reader, decode replica.Decoder, id room.ID, user string, c room.Conversation) *wire.Conversation {
	if id.Room == room.InboxID(user) {
		c, _ = room.ConversationOf(r, decode, id, c.Room)
	} else {
		c = room.Look(r, decode, id, user, c)
	}
	entry := wire.ConversationOf(&c)
	entry.Own = nil // large, and only the inbox needs it
	fillPreview(entry)
	return entry
}

// fillPreview sets the preview that an inbox does not store because it equals the text. c may be nil.
func fillPreview(c *wire.Conversation) {
	if last := c.GetLast(); last != nil {
		last.Preview = last.PreviewText()
	}
}

// readLastSeen returns what an inbox records of its user's presence, or nil.
func readLastSeen(r consensus.Reader, decode replica.Decoder, inbox room.ID) *wire.Seen {
	visibility, last := room.SeenOf(r, decode, inbox)
	seen := &wire.Seen{
		Hidden: visibility == room.SeenByNobody, RoomsOnly: visibility == room.SeenByRooms, LastMs: int64(last),
		BlocksVersion: room.RecordsVersion(r, inbox, room.RecordBlocks), ProfileVersion: room.RecordsVersion(r, inbox, room.RecordProfile),
	}
	if visibility == "" && seen.SizeVT() == 0 {
		return nil
	}
	return seen
}

// readFolded fills a page with the current state of the messages in a room or thread.
func (rt *Router) readFolded(page *wire.Page, r consensus.Reader, decode replica.Decoder, id room.ID, h *wire.History, limit, maxBytes int) {
	messages, first, last := room.History(r, decode, id, room.Range{
		After: max(h.AfterSeq, page.CutSeq), Before: h.BeforeSeq, Newest: h.Newest, Thread: h.Thread,
		Reader: h.User, Now: rt.cfg.Cluster.Now().UnixMilli(), Limit: limit, Bytes: maxBytes, Hidden: h.Hidden, Pinned: h.Pinned,
	})
	page.FirstSeq, page.LastSeq = first, last
	if private, _ := room.Private(id.Room, ""); private && h.Newest && h.BeforeSeq == 0 {
		page.UnreadMessages = room.Badge(r, id, rt.cfg.Cluster.Now().UnixMilli())
	}
	for i := range messages {
		page.Events = append(page.Events, wire.SaidOf(&messages[i]))
		fillPreview(page.Events[i].Detail.GetConversation())
	}
	rt.addThreadCounts(page, r, id, h)
	page.HasMore = page.LastSeq < page.HeadSeq
	FitPage(page, h.Newest, maxBytes) // edits and reactions add to the size
}

// FitPage trims a page to maxBytes but keeps at least one event. It drops the
// oldest events if newest is set, and otherwise the newest.
func FitPage(page *wire.Page, newest bool, maxBytes int) {
	size, all := 0, page.Events
	for n := range all {
		i := n
		if newest {
			i = len(all) - 1 - n
		}
		switch size += all[i].SizeVT(); {
		case size <= maxBytes || n == 0:
		case newest:
			page.Events, page.FirstSeq = all[i+1:], all[i+1].Seq
			return
		default:
			page.Events, page.LastSeq, page.HasMore = all[:i], all[i-1].Seq, true
			return
		}
	}
}
