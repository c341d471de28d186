package conversations

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// maxRoomBytes is above the ID of any room, which can have two user IDs.
const maxRoomBytes = 3 * room.NameBytes

// summaryKey includes the keys that have decrypted a summary, so that removing a key hides its texts.
type summaryKey struct {
	id   room.ID
	keys *seal.Ring
}

type summary struct {
	mu sync.Mutex
	room.Summary
	// call is the room's open group call while it has the digest callDigest.
	call       uint64
	callDigest [8]byte
	cheap      atomic.Bool // few users share it, and a few reads rebuild it
}

// maxCheapMembers and maxCheapBytes limit the room and the size of a cheap summary.
const maxCheapMembers, maxCheapBytes = 32, 1 << 10

// groupCall reads the store once for each state of the room, and not for each member.
func (s *summary) groupCall(r room.Reader, info room.Info) uint64 {
	if digest := [8]byte(info.State.Digest[:]); digest != s.callDigest {
		s.call, s.callDigest = room.OpenGroupCall(r, info.ID), digest
	}
	return s.call
}

// deriveHere handles peerop.DeriveEntries.
func (s *Service) deriveHere(_ context.Context, p relay.Peer, a peerop.DeriveEntriesArgs) ([]peerop.DerivedEntry, error) {
	invalid := func(e *peerop.StoredEntry) bool { return e == nil || len(e.Entry.Room) > maxRoomBytes }
	if len(a.Entries) > maxBatch || slices.ContainsFunc(a.Entries, invalid) {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid entries: at most %d are allowed, each with a valid room", maxBatch)
	}
	if a.Session != "" { // before the read, so that no change falls between the two
		s.watchers.watch(sessionKey{p.Node, a.Session}, a.App, a.Entries, !s.cfg.Cluster.BeyondUplink(p.Node))
	}
	tasks.GrowStack()
	results := make([]peerop.DerivedEntry, len(a.Entries))
	err := s.readReplica(a.Group, func(r consensus.Reader) {
		groupEpoch := room.Epoch(r, room.ID{}) - 1 // a new room starts at 1
		var info room.Info
		blocked := map[string]room.Authors{}
		for i, e := range a.Entries {
			if e.Blocked != nil {
				blocked[e.User] = e.Blocked
			}
			e.Blocked = blocked[e.User]
			if id := (room.ID{App: a.App, Room: e.Entry.Room}); id != info.ID {
				info.ID = id
				info.State, _ = room.Load(r, id)
			}
			if info.State.Head > 0 {
				results[i] = s.deriveEntry(r, info, info.State.Epoch+groupEpoch, e)
			}
		}
	})
	return results, err
}

func (s *Service) deriveEntry(r room.Reader, info room.Info, epoch uint64, e *peerop.StoredEntry) peerop.DerivedEntry {
	result, stored := peerop.DerivedEntry{Found: true}, &e.Entry.Conversation
	decrypter := s.cfg.Keys.Decrypter(info.ID)
	switch {
	case info.State.Access == room.Inbox && ownerOf(info.ID) == e.User:
		result.Entry = &peerop.Entry{Conversation: room.Conversation{Room: stored.Room, Head: info.State.Head, Epoch: epoch}}
	case room.NodesOnly(info.ID.Room):
	case epoch < stored.Epoch, epoch == stored.Epoch && info.State.Head < stored.Head: // this replica lags
	case e.CatchUp == 0:
		s.summarize(r, decrypter, info, epoch, e, &result)
	case info.State.Members > e.CatchUp:
		result.Members = info.State.Members
	case info.State.Head > stored.Head:
		result.Members = info.State.Members
		for _, c := range room.CatchUp(r, decrypter.Decode, info.ID, e.User, stored, e.Old) {
			if c.Kind == room.News && c.Detail.Conversation.Role < room.Member { // the room's leader sends that update
				return peerop.DerivedEntry{Found: true, Left: true}
			}
			if e.NoText && c.Kind == room.News {
				removeTexts(c.Detail.Conversation)
			}
			result.Updates = append(result.Updates, c.Append(nil))
		}
	}
	if decrypter.Err() != nil {
		return peerop.DerivedEntry{Found: true, Unreadable: true}
	}
	return result
}

// withReadCount corrects a read mark that counts every event as a message. A client sends one for its
// own copy of a sent message, because an acknowledgement has no count.
func withReadCount(r room.Reader, info room.Info, c room.Conversation) room.Conversation {
	if c.Read == 0 || c.ReadCount != c.Read || info.State.Uncounted == 0 {
		return c
	}
	room.Visit(r, info.ID, c.Read-1, 1, func(b []byte) {
		if e, err := replica.DecodeEvent(b); err == nil {
			c.ReadCount = e.Seq - e.Uncounted
		}
	})
	return c
}

// summarize derives an entry from the room's cached summary.
func (s *Service) summarize(r room.Reader, decrypter *replica.Decrypter, info room.Info, epoch uint64, e *peerop.StoredEntry, result *peerop.DerivedEntry) {
	key := summaryKey{info.ID, s.cfg.Keys.Ring()}
	cached, ok := s.summaries.get(key)
	if !ok {
		cached = new(summary)
	}
	cached.mu.Lock()
	defer cached.mu.Unlock()
	size := cached.Size()
	stored := withReadCount(r, info, e.Entry.Conversation)
	c, mentions := cached.DeriveWithout(r, decrypter.Decode, info, epoch, e.User, stored, e.Blocked)
	// A mark for a private room must not reveal that it exists.
	secret := c.Over() && e.Entry.Role == 0 && !c.Deleted && !room.MayRead(r, info.ID, e.User)
	if c.Head == info.State.Head && c.Role != room.Invited && !secret {
		if e.NoText {
			removeTexts(&c)
		}
		result.Entry, result.Mentions = &peerop.Entry{Conversation: c}, mentions
		result.Alert, result.Level = cached.LastAlert(&info.State)
		if c.Role >= room.Member {
			result.GroupCall = cached.groupCall(r, info)
		}
	}
	cached.cheap.Store(info.State.Members <= maxCheapMembers && cached.Size() <= maxCheapBytes)
	if decrypter.Err() != nil {
		cached.Summary = room.Summary{}
	} else if !ok || cached.Size() != size {
		s.summaries.put(key, cached, cached.Size())
	}
}

// dropCheapSummaries frees summaries of the rooms of a live list that has started. Its first page has
// shared them, and most are not needed again before they expire.
func (s *Service) dropCheapSummaries(items []*item) {
	keys := s.cfg.Keys.Ring()
	for _, it := range items {
		if cached, ok := s.summaries.get(summaryKey{it.id, keys}); ok && cached.cheap.Load() {
			s.summaries.delete(summaryKey{it.id, keys})
		}
	}
}

func removeTexts(c *room.Conversation) {
	c.Last.Text, c.Last.Preview, c.Title, c.Picture = "", "", "", ""
}
