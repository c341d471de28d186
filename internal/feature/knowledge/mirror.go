package knowledge

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A site node has no replica of the cloud's groups, so it keeps a mirror of each app's room: one
// encrypted node-local note for each record that is not recalled. Note 0 holds the mirror's position.

const (
	// mirrorPrefix starts the key of a note. The app, a zero byte and the record's seq follow.
	mirrorPrefix = 'K'
	// mirrorFormat is the first byte of a position.
	mirrorFormat = 1
	// mirrorInterval is the pause between checks for each app, so that idle traffic is constant.
	mirrorInterval = 10 * time.Second
	// quietMirrorInterval applies instead while the cloud announces changes.
	quietMirrorInterval = time.Hour
	// mirrorBatchSize is the number of notes that are encrypted again in one write.
	mirrorBatchSize = 64
	// mirrorKeyTimeout limits the wait for a mirror to get a new key.
	mirrorKeyTimeout = 2 * time.Minute
)

func mirrorKeys(app string) []byte { return append(append([]byte{mirrorPrefix}, app...), 0) }

func mirrorKey(app string, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(mirrorKeys(app), seq)
}

func (s *Service) sealNote(app string, key, value []byte) consensus.Note {
	return consensus.Note{Key: key, Value: s.cfg.Keys.Ring().ForStore(app).SealData(app, fmt.Sprintf("%x", key), value, s.cfg.Cluster.Now())}
}

func (s *Service) openNote(app string, n consensus.Note) ([]byte, error) {
	return s.cfg.Keys.Ring().ForStore(app).OpenData(app, fmt.Sprintf("%x", n.Key), n.Value)
}

// progress is a mirror's position, and the room's head when the mirror got there.
type progress struct {
	position
	head uint64
}

// whole reports whether the download has finished. Until then, documents may be missing.
func (p progress) whole() bool { return p.seq > 0 && p.seq >= p.head }

// improves reports whether the mirror should replace a copy in memory.
func (p progress) improves(have position, complete bool) bool {
	if p.position == have {
		return p.whole() && !complete
	}
	return p.epoch > have.epoch || p.epoch == have.epoch && p.seq > have.seq && (p.whole() || !complete || have.seq == 0)
}

func (p progress) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{mirrorFormat}, p.epoch)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, p.seq), p.head)
}

// decodePosition returns the zero position for an unknown format, so that the mirror is built again.
func decodePosition(b []byte) progress {
	if len(b) != 25 || b[0] != mirrorFormat {
		return progress{}
	}
	return progress{position{binary.BigEndian.Uint64(b[1:]), binary.BigEndian.Uint64(b[9:])}, binary.BigEndian.Uint64(b[17:])}
}

// mirrorPosition returns the position of a mirror, which is zero unless it can be read, and whether
// the app has a newer key.
func (s *Service) mirrorPosition(app string) (at progress, oldKey bool) {
	key := mirrorKey(app, 0)
	sealed, _ := s.cfg.Replicas.Host().Note(key)
	value, _ := s.openNote(app, consensus.Note{Key: key, Value: sealed})
	return decodePosition(value), s.cfg.Keys.Ring().ForStore(app).Older(app, sealed, s.cfg.Cluster.Now())
}

// runMirrors keeps the mirrors current until ctx ends.
func (s *Service) runMirrors(ctx context.Context) {
	for ctx.Err() == nil {
		changed := s.cfg.Cluster.Changed()
		apps := slices.DeleteFunc(s.cfg.Cluster.State().Apps(), func(a directory.App) bool { return a.Name == directory.SystemApp })
		quiet := s.cfg.Cluster.QuietSite()
		for _, app := range apps {
			if err := s.updateMirror(ctx, app.Name); err != nil {
				quiet = quiet && wire.Code(err) == wire.CodeForbidden
				s.cfg.Log.Debug("cannot update the site's copy of an app's knowledge bases; retrying", "app", app.Name, "err", err)
			}
		}
		s.awaitMirrorsDue(ctx, apps, changed, quiet)
	}
}

// awaitMirrorsDue waits for the next check. If quiet is set, it skips those that have no local cause.
func (s *Service) awaitMirrorsDue(ctx context.Context, apps []directory.App, changed <-chan struct{}, quiet bool) {
	due := func(app directory.App) bool {
		at, oldKey := s.mirrorPosition(app.Name)
		group := s.cfg.Router.LikelyGroup(roomOf(app.Name))
		return at.seq > 0 && (oldKey || !s.cfg.Cluster.MayStoreHere(group)) || s.cfg.Replicas.Has(group)
	}
	for start := time.Now(); ; {
		select {
		case <-time.After(mirrorInterval * time.Duration(max(1, len(apps)))):
			if quiet && time.Since(start) < quietMirrorInterval && !slices.ContainsFunc(apps, due) {
				continue
			}
		case <-s.mirrorDue:
		case <-changed:
		case <-ctx.Done():
		}
		return
	}
}

// updateMirror brings a mirror up to its room's head. After an error, the next call continues.
func (s *Service) updateMirror(ctx context.Context, app string) error {
	id, lifetime := roomOf(app), s.cfg.Cluster.AppContext(app)
	at, oldKey := s.mirrorPosition(app)
	head, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0)
	if err == nil && at.seq > 0 && (head.Epoch != at.epoch || head.HeadSeq < at.seq) { // the replica may lag
		head, err = s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	}
	if err == nil {
		err = s.cfg.Keys.Require(&room.Command{ID: id, Kind: room.Message, Content: record.KindText})
	}
	if err != nil {
		return err
	}
	switch {
	case !s.cfg.Cluster.MayStoreHere(s.cfg.Router.LikelyGroup(id)):
		return s.dropMirror(app)
	case head.Epoch != at.epoch, head.HeadSeq < at.seq, oldKey && s.reencryptMirror(lifetime, app) != nil:
		at, err = progress{position: position{epoch: head.Epoch}}, s.dropMirror(app)
	}
	for at.head = head.HeadSeq; err == nil && at.seq < at.head; {
		at, err = s.extendMirror(ctx, lifetime, app, at)
	}
	return err
}

// extendMirror adds one page of events.
func (s *Service) extendMirror(ctx, lifetime context.Context, app string, at progress) (progress, error) {
	page, err := s.cfg.Router.Read(ctx, roomOf(app), &wire.History{AfterSeq: at.seq}, cluster.SitePageBytes)
	if err != nil {
		return at, err
	}
	if page.Epoch != at.epoch || len(page.Events) == 0 {
		return at, stillLoading(app)
	}
	at.head = max(at.head, page.HeadSeq)
	var notes []consensus.Note
	for _, e := range page.Events {
		switch at.seq = e.Seq; {
		case e.Kind == wire.Kind_KIND_RECALL:
			for seq := max(1, e.Detail.GetTargetSeq()); seq <= max(e.Detail.GetTargetSeq(), e.Detail.GetUptoSeq()); seq++ {
				notes = append(notes, consensus.Note{Key: mirrorKey(app, seq)})
			}
		case e.Kind == wire.Kind_KIND_MESSAGE && e.Content != "":
			value, _ := (&wire.Event{Seq: e.Seq, Kind: e.Kind, TsMs: e.TsMs, Content: e.Content}).MarshalVT() // cannot fail
			notes = append(notes, s.sealNote(app, mirrorKey(app, e.Seq), value))
		}
	}
	return at, s.keepNotes(lifetime, append(notes, s.sealNote(app, mirrorKey(app, 0), at.encode())))
}

// keepNotes writes notes atomically, unless their app has ended.
func (s *Service) keepNotes(lifetime context.Context, notes []consensus.Note) error {
	s.mirroring <- struct{}{}
	defer func() { <-s.mirroring }()
	if err := lifetime.Err(); err != nil {
		return err
	}
	return s.cfg.Replicas.Host().Keep(notes...)
}

// mirrorNotes returns the notes of a mirror without their values.
func (s *Service) mirrorNotes(app string) (notes []consensus.Note, err error) {
	err = s.cfg.Replicas.Host().Notes(mirrorKeys(app), func(n consensus.Note) error {
		notes = append(notes, consensus.Note{Key: bytes.Clone(n.Key)})
		return nil
	})
	return notes, err
}

func (s *Service) dropMirror(app string) error {
	s.mirroring <- struct{}{}
	defer func() { <-s.mirroring }()
	notes, err := s.mirrorNotes(app)
	if err != nil || len(notes) == 0 {
		return err
	}
	return s.cfg.Replicas.Host().Keep(notes...)
}

// reencrypt waits until runMirrors, the only writer, has given a mirror the current key.
func (s *Service) reencrypt(ctx context.Context, app string) error {
	ctx, cancel := context.WithTimeout(ctx, mirrorKeyTimeout)
	defer cancel()
	for ; ctx.Err() == nil; backoff.Sleep(ctx, time.Second) {
		if _, oldKey := s.mirrorPosition(app); !oldKey || !s.cfg.Cluster.AtSite() {
			return nil
		}
		select {
		case s.mirrorDue <- struct{}{}:
		default:
		}
	}
	return ctx.Err()
}

// reencryptMirror encrypts a mirror with the app's current key. The position comes last, so that an
// interrupted run is repeated.
func (s *Service) reencryptMirror(lifetime context.Context, app string) error {
	notes, err := s.mirrorNotes(app)
	slices.Reverse(notes)
	for batch := range slices.Chunk(notes, mirrorBatchSize) {
		var renewed []consensus.Note
		for _, n := range batch {
			sealed, readErr := s.cfg.Replicas.Host().Note(n.Key)
			value, openErr := s.openNote(app, consensus.Note{Key: n.Key, Value: sealed})
			if err = errors.Join(err, readErr, openErr); err != nil {
				return err
			}
			renewed = append(renewed, s.sealNote(app, n.Key, value))
		}
		err = s.keepNotes(lifetime, renewed)
	}
	return err
}

// loadMirror replaces a copy in memory by the mirror, if that is ahead of it.
func (s *Service) loadMirror(ctx context.Context, c *appCopy) {
	if !s.cfg.Cluster.AtSite() {
		return
	}
	select {
	case c.reading <- struct{}{}:
		defer func() { <-c.reading }()
	case <-ctx.Done():
		return
	}
	at, _ := s.mirrorPosition(c.app)
	if !at.improves(c.position(), c.isComplete()) {
		return
	}
	loaded := newState(0)
	err := s.cfg.Replicas.Host().Notes(mirrorKeys(c.app), func(n consensus.Note) error {
		value, err := s.openNote(c.app, n)
		if err != nil || bytes.Equal(n.Key, mirrorKey(c.app, 0)) {
			at = decodePosition(value) // the one that belongs to this scan
			loaded.epoch = at.epoch
			return err
		}
		e := new(wire.Event)
		if err := e.UnmarshalVT(value); err != nil {
			return err
		}
		return loaded.apply(e)
	})
	if err != nil {
		s.cfg.Log.Warn("cannot read the site's copy of an app's knowledge bases", "app", c.app, "err", err)
	} else if loaded.applied = at.seq; loaded.epoch == at.epoch { // else the mirror was just dropped
		s.update(c, func(*state) { c.state, c.complete = loaded, at.whole() })
	}
}

// wakeMirrors reports that a room has changed.
func (s *Service) wakeMirrors() {
	select {
	case s.mirrorDue <- struct{}{}:
	default:
	}
}
