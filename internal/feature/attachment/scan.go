package attachment

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// In the stored index, fileTag marks the events that may name a file, and deletionTag those that delete
// messages or have been deleted. No other event changes a roomIndex.
var fileTag, deletionTag = index.NewTag("file"), index.NewTag("deletion")

func tagForFiles(id room.ID, e *room.Event, add func(index.Tag)) {
	texts := textsOf(e)
	switch {
	case !isIndexed(id, e):
	case isBackupRecord(e): // the texts of an inbox are not decrypted here
		add(fileTag)
	case e.Removed != "" || deletesMessages(e):
		add(deletionTag)
	case slices.ContainsFunc(texts[:], func(text string) bool { return len(text) >= 2*sha256.Size }) && len(mentionedIn(e)) > 0:
		add(fileTag)
	}
}

// tagged returns the blocks of a room that have any of the tags, or all after an error.
func (s *Service) tagged(group uint32, id room.ID, tags ...index.Tag) (blocks index.Blocks) {
	_ = s.cfg.Index.Read(group, func(v index.View) { blocks = v.Tagged(id, tags...) })
	return blocks
}

// newScanPacer returns a function that limits a scan to a tenth of a core.
func newScanPacer(ctx context.Context) func() {
	rested := time.Now()
	return func() {
		if time.Since(rested) > scanBurst {
			backoff.Sleep(ctx, scanPause)
			rested = time.Now()
		}
	}
}

// updateIndex reads what the index lacks, and reports whether it is complete.
func (s *Service) updateIndex(ctx context.Context, x *referenceIndex) bool {
	x.scanned.Store(x.scanned.Load() || s.scanGroup(ctx, x) == nil)
	return s.readUnread(ctx, x) && x.scanned.Load()
}

// scanGroup reads the rooms that may have files.
func (s *Service) scanGroup(ctx context.Context, x *referenceIndex) (err error) {
	pace := newScanPacer(ctx)
	for _, app := range s.cfg.Cluster.State().Apps() {
		err = cmp.Or(err, s.cfg.Index.ScanRooms(ctx, x.group, index.Selection{App: app.Name, Tags: []index.Tag{fileTag}}, func(rooms []room.Info) (bool, error) {
			for _, r := range rooms {
				if hasAttachments(r.ID) && s.readRoom(ctx, x, r.ID, 0, pace) != nil {
					x.markUnread(r.ID, 0)
				}
			}
			return true, nil
		}))
	}
	return err
}

// readUnread reads the rooms that have changed, and reports whether it could read all.
func (s *Service) readUnread(ctx context.Context, x *referenceIndex) (complete bool) {
	select {
	case x.reading <- struct{}{}:
		defer func() { <-x.reading }()
	case <-ctx.Done():
		return false
	}
	x.mu.Lock()
	unread, pace := x.unread, newScanPacer(ctx)
	x.unread, complete = map[room.ID]uint64{}, true
	x.mu.Unlock()
	for id, after := range unread {
		if s.readRoom(ctx, x, id, after, pace) != nil {
			x.markUnread(id, after)
			complete = false
		}
	}
	return complete
}

// readRoom updates the index of a room. It creates one if an event after a seq refers to a file.
func (s *Service) readRoom(ctx context.Context, x *referenceIndex, id room.ID, after uint64, pace func()) error {
	var blocks index.Blocks
	if after == 0 && x.room(id) == nil {
		blocks = s.tagged(x.group, id, fileTag)
	}
	for pace(); x.room(id) == nil; pace() {
		after = blocks.Next(after+1) - 1
		found, head, err := s.pageHasReferences(x.group, id, after)
		if found {
			break
		}
		after += wire.PageEvents
		if err = cmp.Or(err, ctx.Err()); err != nil || after >= head { // observe sees later events
			return err
		}
	}
	_, err := s.catchUp(ctx, x, id, pace)
	return err
}

// pageHasReferences reports whether one of the wire.PageEvents events after a seq refers to a file. head
// is 0 for a missing or deleted room.
func (s *Service) pageHasReferences(group uint32, id room.ID, after uint64) (found bool, head uint64, _ error) {
	_, exists := s.cfg.Cluster.State().App(id.App)
	decrypter := s.cfg.Keys.Decrypter(id)
	var unreadable error
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		if state, ok := room.Load(r, id); ok && exists && !state.Deleted {
			head = state.Head
			room.Visit(r, id, after, wire.PageEvents, func(event []byte) {
				searching := !found && unreadable == nil
				if searching && mayBeIndexed(id, event) && !isPlainText(event) {
					e, err := decrypter.Decode(event)
					found, unreadable = isIndexed(id, &e) && hasReferences(e), cmp.Or(err, decrypter.Err())
				}
			})
		}
	})
	return found, head, cmp.Or(err, unreadable)
}

// isPlainText reports whether an encoded event has only unencrypted content that refers to no file.
func isPlainText(event []byte) bool {
	_, content, _, detail := wire.CutContent(event)
	return content != nil && detail == nil && bytes.IndexByte(content, room.SealedMark) < 0 && !bytes.Contains(content, []byte(fileKey))
}

// relevantEvents are those that can change the index of a room.
type relevantEvents struct {
	files, deletions index.Blocks
	expired          uint64 // deletions up to this seq cannot
}

func (e *relevantEvents) next(seq uint64) uint64 {
	return min(e.files.Next(seq), e.deletions.Next(max(seq, e.expired+1)))
}

// findRelevant looks in the stored index. The caller holds r.mu.
func (s *Service) findRelevant(group uint32, id room.ID, r *roomIndex, cut uint64) *relevantEvents {
	e := &relevantEvents{files: s.tagged(group, id, fileTag), deletions: s.tagged(group, id, deletionTag)}
	if r.head == 0 && e.files.Indexed > 0 {
		e.expired, r.forgotten = cut, cut
	}
	return e
}

// catchUp returns the index of a room with all events so far, or nil if the group lacks the room.
func (s *Service) catchUp(ctx context.Context, x *referenceIndex, id room.ID, pace func()) (*roomIndex, error) {
	now, err := s.readReplica(x.group, id, 0, 0)
	if err == nil && now.epoch != 0 && x.full() && x.room(id) == nil {
		err = errIndexFull
	}
	if err != nil {
		return nil, err
	}
	removed := func(seq uint64) bool {
		page, err := s.readReplica(x.group, id, seq-1, 1)
		return err == nil && len(page.events) == 1 && (page.events[0].Seq > seq || page.events[0].Removed != "")
	}
	r := x.open(id, now.epoch)
	var relevant *relevantEvents // for a room that is far behind
	for done := r == nil; !done; pace() {
		r.mu.Lock()
		after, limit, full := r.head, wire.PageEvents, x.full()
		if relevant == nil && now.head > r.head+wire.PageEvents {
			relevant = s.findRelevant(x.group, id, r, now.cut)
		}
		if full {
			after = max(after, r.pruned)
		} else if relevant != nil && after < min(relevant.files.Indexed, now.head) {
			after, limit = min(relevant.next(after+1), now.head)-1, 2*index.BlockEvents
		}
		page, err := s.readReplica(x.group, id, after, limit)
		switch {
		case err != nil:
		case page.epoch != r.epoch || page.head < r.head:
			err = errPlacementChanged
		case full && len(page.events) == 0:
			err = errIndexFull
		case full:
			x.pruneAhead(id, r, page.events, removed)
		default:
			for i := range page.events {
				x.apply(id, r, &page.events[i], removed)
			}
			done = r.head >= now.head || len(page.events) == 0
		}
		r.current = r.current || done
		r.mu.Unlock()
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// A replicaPage is part of a room in the local replica. It is zero for a missing or deleted room.
type replicaPage struct {
	epoch, head, cut uint64
	events           []room.Event
}

func (s *Service) readReplica(group uint32, id room.ID, after uint64, limit int) (page replicaPage, _ error) {
	var events [][]byte
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		if state, ok := room.Load(r, id); ok && !state.Deleted {
			page.epoch, page.head, page.cut = room.Epoch(r, id), state.Head, state.Cut
			events = room.Read(r, id, after, limit, wire.PageBytes)
		}
	})
	if _, exists := s.cfg.Cluster.State().App(id.App); err != nil || !exists {
		return replicaPage{}, err
	}
	events, err = s.cfg.Keys.Decrypter(id).All(events)
	page.events = make([]room.Event, len(events))
	for i := 0; i < len(events) && err == nil; i++ {
		page.events[i], err = replica.DecodeEvent(events[i])
	}
	return page, err
}

// refersTo reports whether a message in the local replica refers to a file.
func (s *Service) refersTo(group uint32, ref fileRef, seq uint64) (bool, error) {
	page, err := s.readReplica(group, ref.id(), seq-1, 1)
	if err != nil || len(page.events) == 0 || page.events[0].Seq != seq {
		return false, err
	}
	named := len(s.neededNames(&page.events[0], ref.File)) > 0
	if !named && page.events[0].Kind == room.Commit {
		return s.isGroupInfo(group, ref)
	}
	return named, nil
}

// stillSent is files.Config.StillSent.
func (s *Service) stillSent(r files.Record) bool {
	group := s.cfg.Router.LikelyGroup(refOf(r).id())
	if r.Deleted || !s.cfg.Replicas.Has(group) {
		return false
	}
	yes, _ := s.refersTo(group, refOf(r), r.After+1) // after a failure, the leader is asked
	return yes
}
