package conversations

import (
	"cmp"
	"context"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"sync/atomic"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

const (
	// minRankedEntries is the length from which a list gets a ranking.
	minRankedEntries = 100
	// maxRankingBytes limits all rankings. They are kept for badgeLifetime.
	maxRankingBytes, rankBytes = 32 << 20, 56
)

// errOutdated reports that a ranking does not match its inbox.
var errOutdated = errors.New("the ranking is outdated")

// A ranking has the order and the unread counts of a long list whose inbox is in a local replica. With
// it, a page derives only its own entries and those that may have changed. It is immutable, and has no texts.
type ranking struct {
	keys          *seal.Ring
	blocksVersion uint64
	head, epoch   uint64 // of the inbox
	msgID         string // of its last event, which identifies its history
	ranks         []rank // the latest change first
}

// A rank is what a page needs of an entry that it does not show.
type rank struct {
	seq  uint64 // of the inbox's event
	room uint64 // the roomHash; 0 for a scheduled message

	position   uint64
	unread     uint64 // 0 if the conversation is archived
	mutedUntil int64
	changes    *atomic.Uint32 // nil if the entry must always be derived
	seen       uint32         // as in roomTally
	pinned     bool
	estimated  bool // the entry was not derived, and its position can be lower
}

func (s *Service) rankOf(r row) rank {
	it, c := r.item, r.conversation
	if it == nil {
		return rank{seq: r.scheduled.Seq}
	}
	k := rank{seq: it.stored.Seq, room: roomHash(it.id.Room)}
	// Only local replicas report every change. Added mentions depend on the inbox's threads too.
	reported := !it.remote && !it.stale() && len(it.result.Mentions) == 0
	if !reported || it.result.Entry == nil || c.Over() {
		return k
	}
	k.position, k.pinned, k.mutedUntil = r.position, c.Pinned, int64(c.Muted)
	k.changes, k.seen = s.badges.counter(it.id), it.changes
	if !c.Archived {
		k.unread = c.Unreads()
	}
	return k
}

func (k *rank) isCurrent(resets uint32) bool {
	return k.changes != nil && k.changes.Load()+resets == k.seen
}

// mayCross reports whether an entry that is ranked on an earlier page may belong after the cursor.
func (k *rank) mayCross(h *wire.History) bool {
	return k.estimated && !selects(h, k.position, k.pinned) && selects(h, 0, k.pinned)
}

// mayRank is false for an external user, who can lose a room without an event.
func (s *Service) mayRank(inbox room.ID) bool {
	return s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(inbox)) && !s.cfg.IsExternal(inbox.App, ownerOf(inbox))
}

// rankedPage returns a page for which few entries are derived. It returns nil if the inbox has no usable
// ranking, and after an error, which list then handles.
func (s *Service) rankedPage(ctx context.Context, inbox room.ID, h *wire.History, maxBytes int) *wire.Page {
	// Rows that sink when they are derived, or a tie, leave a gap before the cursor. Spare rows fill it.
	for _, spare := range [...]int{1, 50, 400, math.MaxInt32 - wire.PageEvents} {
		g, ok := s.rankingOf(inbox)
		if !ok {
			return nil
		}
		switch l, err := s.listRanked(ctx, inbox, g, h, pageLimit(h)+spare); {
		case errors.Is(err, errOutdated):
			s.rankings.delete(inbox)
		case err != nil:
			return nil
		default:
			if page := s.pageOf(l, h, maxBytes); page.FirstSeq > l.floor {
				return page
			}
		}
	}
	return nil
}

func (s *Service) rankingOf(inbox room.ID) (ranking, bool) {
	if !s.mayRank(inbox) {
		return ranking{}, false
	}
	if g, ok := s.rankings.get(inbox); ok && g.keys == s.cfg.Keys.Ring() {
		return g, true
	}
	return s.estimateRanking(inbox)
}

// saveRanking stores a ranking with the ranks of some more rows.
func (s *Service) saveRanking(inbox room.ID, next ranking, rows []row) {
	next.ranks = slices.Grow(next.ranks, len(rows))
	for _, r := range rows {
		next.ranks = append(next.ranks, s.rankOf(r))
	}
	slices.SortFunc(next.ranks, func(a, b rank) int { return cmp.Compare(b.position, a.position) })
	s.rankings.put(inbox, next, cap(next.ranks)*rankBytes)
}

// listRanked is list for a number of rows from the start of a page, and those that may have changed.
func (s *Service) listRanked(
	ctx context.Context, inbox room.ID, last ranking, h *wire.History, wanted int,
) (l listing, _ error) {
	view := &inboxView{id: inbox, head: last.head, epoch: last.epoch}
	header, restarted, err := s.readInbox(ctx, view, h.Linearizable)
	if err != nil {
		return l, err
	}
	if restarted || view.blocks.version != last.blocksVersion {
		return l, errOutdated
	}
	next, ok := last, false
	l.stored = header
	var needed []int // indexes in next.ranks
	var encoded [][]byte
	err = s.readReplica(s.cfg.Router.LikelyGroup(inbox), func(r consensus.Reader) {
		state, _ := room.Load(r, inbox)
		if ok = state.Head == header.HeadSeq && next.advance(r, inbox, state.Head); !ok {
			return
		}
		needed = s.selectRanks(next.ranks, h, wanted, &l)
		for _, i := range needed {
			room.Visit(r, inbox, next.ranks[i].seq-1, 1, func(e []byte) { encoded = append(encoded, slices.Clone(e)) })
		}
	})
	if err != nil || !ok {
		return l, cmp.Or(err, errOutdated)
	}
	if header.Events, ok = s.decodeEntries(inbox, encoded); !ok {
		return l, errOutdated
	}
	items := takeItems(view, header)
	s.derive(ctx, items)
	l.rows = s.rowsOf(ctx, items, header.Events)
	if next.head != last.head || s.outdates(l.rows, next.ranks, needed) {
		next.ranks = without(next.ranks, needed)
		s.saveRanking(inbox, next, l.rows)
	}
	return l, nil
}

// advance applies the inbox's events up to a seq. It returns false if the inbox has another history, or if
// the events are many or may have removed an entry in another way than by replacing it.
func (g *ranking) advance(r room.Reader, inbox room.ID, head uint64) bool {
	if head-g.head > uint64(len(g.ranks)) || room.Epoch(r, inbox) != g.epoch {
		return false
	}
	count := int(head-g.head) + 1
	events := room.Read(r, inbox, g.head-1, count, wire.PageBytes)
	if len(events) < count || string(wire.EventMsgID(events[0])) != g.msgID {
		return false
	}
	var added []rank
	replaced := map[uint64]bool{} // by rank.room
	for _, encoded := range events[1:] {
		e, err := wire.DecodeEvent(encoded)
		if err != nil {
			return false
		}
		switch c := e.Detail.GetConversation().Known(); room.Kind(e.Kind) {
		case room.Enter, room.Seen, room.Record, room.ThreadUpdate, room.ReadThread:
		case room.Later:
			added = append(added, rank{seq: e.Seq})
		case room.News, room.Mark:
			if c == nil { // a later event has replaced it
				continue
			}
			replaced[roomHash(c.Room)] = true
			if !c.Over() {
				added = append(added, rank{seq: e.Seq, room: roomHash(c.Room)})
			}
		default:
			return false
		}
	}
	if len(added)+len(replaced) > 0 {
		isReplaced := func(k rank) bool { return k.seq <= g.head && replaced[k.room] }
		g.ranks = slices.DeleteFunc(slices.Concat(g.ranks, added), isReplaced)
	}
	g.head, g.msgID = head, string(wire.EventMsgID(events[count-1]))
	return true
}

func roomHash(name string) uint64 { return maphash.String(badgeSeed, name) }

// selectRanks returns the indexes of the ranks that may have changed, and of the first others on a page. It
// accounts for the rest in l.
func (s *Service) selectRanks(ranks []rank, h *wire.History, wanted int, l *listing) (needed []int) {
	now, resets := s.cfg.Cluster.Now().UnixMilli(), s.badges.resets.Load()
	for i := range ranks {
		k := &ranks[i]
		switch {
		case !k.isCurrent(resets), k.mayCross(h):
			needed = append(needed, i)
			continue
		case !selects(h, k.position, k.pinned):
		case wanted > 0:
			needed, wanted = append(needed, i), wanted-1
			continue
		default:
			l.floor = max(l.floor, k.position)
		}
		if k.mutedUntil <= now {
			l.unread += k.unread
		}
	}
	return needed
}

func (s *Service) decodeEntries(inbox room.ID, encoded [][]byte) (events []*wire.Event, ok bool) {
	decrypter := s.cfg.Keys.Decrypter(inbox)
	for _, b := range encoded {
		e, err := decodeWith(decrypter, b)
		if err != nil || e.Detail.GetConversation().GetRoom() == "" {
			return nil, false
		}
		events = append(events, e)
	}
	return events, true
}

// outdates reports whether some rows differ from the ranks for which they were derived.
func (s *Service) outdates(rows []row, ranks []rank, derived []int) bool {
	before := make(map[uint64]rank, len(derived))
	for _, i := range derived {
		before[ranks[i].seq] = ranks[i]
	}
	return slices.ContainsFunc(rows, func(r row) bool {
		k := s.rankOf(r)
		return k != before[k.seq]
	})
}

// without returns a copy of ranks without those at some ascending indexes, but with their capacity.
func without(ranks []rank, indexes []int) []rank {
	rest, from := make([]rank, 0, len(ranks)), 0
	for _, i := range indexes {
		rest, from = append(rest, ranks[from:i]...), i+1
	}
	return append(rest, ranks[from:]...)
}
