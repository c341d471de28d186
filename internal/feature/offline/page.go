package offline

import (
	"cmp"
	"slices"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// page answers a history request at the time now. It returns nil if the reader is not known to have
// access, or the range is older than the tail. The page has no age.
func (t *tail) page(h *wire.History, maxBytes int, now int64) *wire.Page {
	a := t.Readers[h.User]
	if len(t.Events) == 0 || h.User != "" && !t.Open && !a.Confirmed || h.Records != nil || h.Threads != nil || h.Asker != "" || h.Conversation != nil {
		return nil
	}
	page := &wire.Page{HeadSeq: t.head(), Epoch: t.Epoch, Guarded: !t.Open, CutSeq: t.Cut, NoReceipts: t.NoReceipts, Silenced: a.Silenced, FirstSeq: a.Floor}
	if h.Limit == router.HeadOnly {
		page.Muted = a.Muted
		return page
	}
	events, after := t.decode(), h.AfterSeq
	if h.FromMs > 0 {
		after = 0
		for i := 0; i < len(events) && events[i].TS < h.FromMs; i++ {
			after = events[i].Seq
		}
		after = max(after, max(a.Floor, 1)-1) // as a replica does
	}
	limit := int(min(cmp.Or(h.Limit, wire.PageEvents), wire.PageEvents))
	if h.Folded {
		page.CutSeq = max(t.Cut, a.Floor)
		return t.foldedPage(page, fold(events, h.User, a.Floor, now), h, max(after, page.CutSeq), limit, maxBytes)
	}
	if after < t.After {
		return nil
	}
	for _, e := range events {
		if e.Seq > after && len(page.Events) < limit {
			source := e
			if e.Kind == room.Edit && e.Detail.Target > t.After {
				source = events[e.Detail.Target-t.After-1]
			}
			if expired(source, now) {
				e.Withhold()
			}
			e.HideBelow(a.Floor)
			page.Events, page.HasMore = append(page.Events, wireEvent(room.Said{Event: e})), e.Seq < page.HeadSeq
		}
	}
	router.FitPage(page, false, maxBytes)
	return page
}

// foldedPage completes a page with the messages after a seq that h selects.
func (t *tail) foldedPage(page *wire.Page, all []room.Said, h *wire.History, after uint64, limit, maxBytes int) *wire.Page {
	last := min(h.BeforeSeq-1, t.head()) // 0 wraps around
	if max(after, h.Thread) < t.After {
		if !h.Newest || last <= t.After {
			return nil
		}
		after = t.After
	}
	page.FirstSeq, page.LastSeq = after+1, max(after, last)
	all = slices.DeleteFunc(all, func(s room.Said) bool {
		listed := s.Kind <= room.Create || s.Kind >= room.Invite && s.Kind <= room.Set
		selected := h.Pinned && s.Pinned != 0 || !h.Pinned && (s.Detail.Thread == h.Thread || h.Thread == 0 && s.Detail.AlsoInRoom)
		return !listed || !selected || s.Seq <= after || s.Seq > last || room.Hidden(h.Hidden).Covers(s.Seq)
	})
	if extra := len(all) - limit; extra > 0 && h.Newest {
		page.FirstSeq, all = all[extra-1].Seq+1, all[extra:]
	} else if extra > 0 {
		page.LastSeq, all = all[limit].Seq-1, all[:limit]
	}
	for _, s := range all {
		page.Events = append(page.Events, wireEvent(s))
	}
	page.HasMore = page.LastSeq < page.HeadSeq
	router.FitPage(page, h.Newest, maxBytes)
	return page
}

func wireEvent(s room.Said) *wire.Event {
	e := wire.SaidOf(&s)
	if e.Detail.SizeVT() == 0 && s.Edited == 0 {
		e.Detail = nil
	}
	return e
}

func expired(e room.Event, now int64) bool {
	return e.Detail.TTL > 0 && e.TS+int64(e.Detail.TTL)*1000 <= now
}

// fold applies consecutive events to the messages among them, as room.History does from its
// indexes. Every change to a message follows it, so the result is complete.
func fold(events []room.Event, reader string, floor uint64, now int64) []room.Said {
	all := make([]room.Said, len(events))
	message := func(seq uint64) *room.Said {
		if i := seq - events[0].Seq; i < uint64(len(all)) && all[i].Seq == seq {
			return &all[i]
		}
		return &room.Said{Event: room.Event{Detail: &room.Detail{}}} // it is older than the tail
	}
	for i, e := range events {
		all[i].Event = e
		switch d := e.Detail; {
		case e.Kind == room.Recall:
			for j := range all[:i] {
				if m := &all[j]; m.Kind <= room.Action && m.Removed != "" && m.Seq >= d.Target && m.Seq <= max(d.Target, d.Upto) {
					m.Recalled = cmp.Or(m.Recalled, e.Seq)
				}
			}
		case e.Kind > room.Action:
			amend(message(d.Target), e, reader)
		case d.Thread != 0:
			all[i].RootUnavailable = d.Thread < floor
			addReply(message(d.Thread), e)
		}
	}
	for i := range all {
		if m := &all[i]; m.Kind <= room.Action && (m.Removed != "" || expired(m.Event, now)) {
			m.Type, m.Content, m.Gone = "", "", true
			d := m.Detail
			d.Stream, d.Metadata, d.Attachments, d.Forward, d.Mentions, d.Everyone, d.Here = nil, "", "", nil, nil, 0, false
			d.MLS = nil
		}
	}
	return all
}

func addReply(root *room.Said, reply room.Event) {
	if root.LastReply = reply.Seq; reply.Removed == "" {
		root.Replies++
	}
	if len(root.Repliers) < room.RepliersNamed && !slices.Contains(root.Repliers, reply.User) {
		root.Repliers = append(root.Repliers, reply.User)
	}
}

// amend applies an edit, a reaction or a pin to its message.
func amend(m *room.Said, e room.Event, reader string) {
	if e.Kind == room.Edit {
		m.Versions++
	}
	switch d := e.Detail; {
	case m.Removed != "" || e.Removed != "":
	case e.Kind == room.Edit:
		m.Edits = append(m.Edits[max(0, len(m.Edits)+1-room.EditsKept):], e.Seq)
		m.Edited, m.Content, m.Type = e.TS, e.Content, cmp.Or(e.Type, m.Type)
		m.Detail.Mentions, m.Detail.Everyone, m.Detail.Here, m.Detail.Stream, m.Detail.Metadata = d.Mentions, d.Everyone, d.Here, d.Stream, d.Metadata
		m.Detail.MLS = d.MLS
	case e.Kind == room.Pin:
		if m.Pinned = e.Seq; d.Undo {
			m.Pinned = 0
		}
	case e.Kind == room.React:
		react(m, d.Key, d.Undo, e.User == reader)
	}
}

func react(m *room.Said, key string, undo, mine bool) {
	switch i := slices.IndexFunc(m.Reactions, func(r room.Reaction) bool { return r.Key == key }); {
	case i < 0 && undo:
	case i < 0:
		m.Reactions = append(m.Reactions, room.Reaction{Key: key, Count: 1})
	case !undo:
		m.Reactions[i].Count++
	case m.Reactions[i].Count > 1:
		m.Reactions[i].Count--
	default:
		m.Reactions = slices.Delete(m.Reactions, i, i+1)
	}
	if mine && undo {
		m.Mine = slices.DeleteFunc(m.Mine, func(k string) bool { return k == key })
	} else if mine {
		m.Mine = append(m.Mine, key)
	}
}
