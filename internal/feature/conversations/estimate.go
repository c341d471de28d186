package conversations

import (
	"math"
	"slices"
	"strings"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A room's state has its number of messages and the time of its last event. If the user has read that many,
// the entry adds nothing to the badge, and is no later than that time. A page needs it only if it may show it.

// candidate is a conversation whose rank is being estimated.
type candidate struct {
	id    room.ID
	event *wire.Event
	rank  *rank
}

// estimateRanking ranks a long list without deriving any entry. It returns false for a short one, and
// after an error.
func (s *Service) estimateRanking(inbox room.ID) (g ranking, ok bool) {
	g.keys = s.cfg.Keys.Ring()
	var encoded [][]byte
	var blocks blockList
	err := s.readReplica(s.cfg.Router.LikelyGroup(inbox), func(r consensus.Reader) {
		state, _ := room.Load(r, inbox)
		if state.Head < minRankedEntries {
			return
		}
		encoded, _ = room.Entries(r, inbox, 0, math.MaxInt32)
		if len(encoded) < minRankedEntries {
			return
		}
		blocks = blocks.current(r, inbox)
		g.head, g.epoch, g.blocksVersion = state.Head, room.Epoch(r, inbox), blocks.version
		room.Visit(r, inbox, g.head-1, 1, func(e []byte) { g.msgID = string(wire.EventMsgID(e)) })
	})
	if err != nil || len(encoded) < minRankedEntries {
		return g, false
	}
	g.ranks = make([]rank, 0, len(encoded)) // it never grows, so candidates can point into it
	byGroup := map[uint32][]candidate{}
	for _, b := range encoded {
		e, err := wire.DecodeEvent(b) // only its texts are encrypted
		if err != nil {
			return g, false
		}
		switch id := (room.ID{App: inbox.App, Room: e.Detail.GetConversation().GetRoom()}); {
		case id.Room == "":
		case isScheduled(e):
			g.ranks = append(g.ranks, rank{seq: e.Seq})
		default:
			g.ranks = append(g.ranks, rank{seq: e.Seq, room: roomHash(id.Room)})
			group := s.cfg.Router.LikelyGroup(id)
			byGroup[group] = append(byGroup[group], candidate{id, e, &g.ranks[len(g.ranks)-1]})
		}
	}
	for group, candidates := range byGroup {
		// Lookups in the order of their keys are cheaper.
		slices.SortFunc(candidates, func(a, b candidate) int { return strings.Compare(a.id.Room, b.id.Room) })
		for batch := range slices.Chunk(candidates, maxBatch) {
			s.estimateRanks(group, batch, blocks.Authors)
		}
	}
	s.saveRanking(inbox, g, nil)
	return g, true
}

// estimateRanks estimates the ranks of the read conversations in a group with a local replica. The others
// stay as they are, so they are derived. Asking another node first would cost the page a round trip.
func (s *Service) estimateRanks(group uint32, batch []candidate, blocked room.Authors) {
	seen := make([]uint32, len(batch))
	for i, c := range batch {
		seen[i] = s.Changes(c.id) // before the snapshot, so that no change falls between the two
	}
	_ = s.readReplica(group, func(r consensus.Reader) {
		groupEpoch := room.Epoch(r, room.ID{}) - 1 // a new room starts at 1
		for i, c := range batch {
			state, found := room.Load(r, c.id)
			info, stored := room.Info{ID: c.id, State: state}, c.event.Detail.Conversation.Known()
			sameHistory := found && stored.Epoch == state.Epoch+groupEpoch && stored.Head <= state.Head
			if !sameHistory || !hasReadAll(r, info, stored) {
				continue
			}
			k := c.rank
			k.position = position(c.latestChange(r, info, stored, blocked), k.seq)
			k.changes, k.seen, k.pinned, k.estimated = s.badges.counter(c.id), seen[i], stored.Pinned, true
		}
	})
}

// latestChange returns a time that item.changedAt will not exceed.
func (c candidate) latestChange(r room.Reader, info room.Info, stored *room.Conversation, blocked room.Authors) int64 {
	ofRoom := max(info.State.TS, int64(stored.Last.TS))
	lateNews := c.event.Kind == wire.Kind_KIND_NEWS && c.event.TsMs > ofRoom
	if lateNews && stored.Role >= room.Member { // as after an import, when all entries have about the same time
		if last := lastMessage(r, info, stored); last.Seq > stored.Read && !blocked.Has(last.User) {
			return int64(last.TS)
		}
	}
	return max(ofRoom, c.event.TsMs)
}

// lastMessage returns the seq, time and author of a room's last message, or nothing if that needs a search.
func lastMessage(r room.Reader, info room.Info, stored *room.Conversation) (last room.Glimpse) {
	if stored.Head == info.State.Head {
		return stored.Last
	}
	room.Visit(r, info.ID, info.State.Head-1, 1, func(b []byte) {
		e, err := wire.DecodeEvent(b)
		if err == nil && e.Kind == wire.Kind_KIND_MESSAGE && e.Detail.GetThread() == 0 {
			last = room.Glimpse{Seq: e.Seq, TS: uint64(e.TsMs), User: e.User}
		}
	})
	return last
}

// hasReadAll reports whether the read mark of an entry covers all messages of its room.
func hasReadAll(r room.Reader, info room.Info, c *room.Conversation) bool {
	messages := info.State.Head - info.State.Uncounted
	if c.ReadCount < messages {
		return false
	}
	return c.Read >= info.State.Head || withReadCount(r, info, *c).ReadCount >= messages
}
