package profile

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxQueuedChanges limits the changes of one user that wait on a node.
	maxQueuedChanges = 64
	// queueInterval is how often a node tries to apply them.
	queueInterval = 2 * time.Second
)

// change is a change of a user's records. Nodes store it while the user's inbox is unreachable.
type change struct {
	Update *admin.ProfileUpdate `json:"update,omitempty"`
	Claims claims               `json:"claims,omitzero"`
	// Image is the new avatar record, or "" to delete it; nil keeps it.
	Image  *string `json:"image,omitempty"`
	Signer string  `json:"signer,omitzero"` // of the caller's token
	Queued int64   `json:"queued_ms"`       // increases within a user's queue
}

// edit applies the change to the profile record.
func (c change) edit(r *record) error {
	r.Claims.merge(c.Claims)
	if c.Image != nil && *c.Image != "" {
		r.Avatar = nil
	}
	if c.Update == nil {
		return nil
	}
	return r.apply(*c.Update)
}

func parseChanges(value string) (changes []change) {
	if value != "" {
		_ = json.Unmarshal([]byte(value), &changes) // updateQueue wrote it
	}
	return changes
}

func (s *Service) queued(app, user string) []change {
	return parseChanges(s.cfg.Local.Get(localstore.ProfileChanges.Key(app, user)))
}

// updateQueue changes a user's queue durably.
func (s *Service) updateQueue(app, user string, update func([]change) []change) error {
	err := s.cfg.Local.Update(localstore.ProfileChanges.Key(app, user), func(old string) (string, error) {
		changes := update(parseChanges(old))
		if len(changes) == 0 {
			return "", nil
		}
		if len(changes) > maxQueuedChanges {
			return "", wire.Errorf(wire.CodePendingFull, "the inbox of %q is offline, and %d profile changes already wait for it", user, maxQueuedChanges).After(time.Minute)
		}
		value, err := json.Marshal(changes)
		return string(value), err
	})
	if err != nil {
		return err
	}
	return s.cfg.Local.Flush()
}

// mustQueue reports whether a change must wait, for the inbox or behind earlier changes. Claims never
// replace what a user has set, so their order does not matter.
func (s *Service) mustQueue(ctx context.Context, app, user string) bool {
	return slices.ContainsFunc(s.queued(app, user), func(c change) bool { return c.Claims == claims{} }) ||
		s.cfg.Local.Allows(app, user) && s.cfg.Router.AwaitRoomCutOff(ctx, inboxOf(app, user))
}

// commitOrQueue makes a change now, or else once the inbox is reachable.
func (s *Service) commitOrQueue(ctx context.Context, app, user string, c change) (result admin.Profile, changed bool, err error) {
	if !s.mustQueue(ctx, app, user) {
		if result, changed, err = s.commit(ctx, app, user, c); err == nil {
			s.saveCopy(app, user, &result)
		}
		if err == nil || !wire.AsError(err).Retryable || !s.mustQueue(ctx, app, user) { // the attempt may have revealed an outage
			return result, changed, err
		}
	}
	result, err = s.enqueue(ctx, app, user, c)
	return result, err == nil, err
}

// enqueue stores a change, and returns the profile as it is expected to become.
func (s *Service) enqueue(ctx context.Context, app, user string, c change) (admin.Profile, error) {
	known := s.lookup(ctx, app, []string{user}, false)[0].Profile
	expected, err := s.withChange(app, user, known, c)
	if err != nil {
		return expected, err
	}
	return expected, s.updateQueue(app, user, func(changes []change) []change {
		c.Queued = s.cfg.Cluster.Now().UnixMilli()
		var earlier claims
		for _, old := range changes {
			c.Queued = max(c.Queued, old.Queued+1)
			earlier.merge(old.Claims)
		}
		merged := earlier
		if merged.merge(c.Claims); c.Claims != (claims{}) && merged == earlier { // each token repeats them
			return changes
		}
		return append(slices.DeleteFunc(changes, func(old change) bool { return c.Image != nil && old.Image != nil && old.Update == nil }), c)
	})
}

// withChange returns a public profile, which may be nil, with a change applied.
func (s *Service) withChange(app, user string, p *admin.Profile, c change) (admin.Profile, error) {
	if p == nil {
		p = new(admin.Profile)
	}
	var r record
	_ = r.apply(admin.ProfileUpdate{Fields: p.Fields}) // it copies them
	if p.Name != "" {
		r.Name = &p.Name
	}
	if p.Avatar != "" {
		r.Avatar = &p.Avatar
	}
	if c.Image != nil {
		r.Image = digest(*c.Image)
	}
	err := c.edit(&r)
	changed := s.view(app, user, &r, p.Version)
	changed.Stale = true
	return changed, err
}

// applyQueues applies the waiting changes of reachable inboxes until ctx ends.
func (s *Service) applyQueues(ctx context.Context) {
	for backoff.Sleep(ctx, queueInterval); ctx.Err() == nil; backoff.Sleep(ctx, queueInterval) {
		for _, k := range s.cfg.Local.Keys(localstore.ProfileChanges) {
			if s.cfg.Router.RoomCutOff(inboxOf(k.App, k.User)) || s.cfg.Router.RoomCutOff(room.ID{App: k.App, Room: room.ErasedRoom}) {
				continue
			}
			ctx, cancel := s.cfg.Cluster.WithApp(ctx, k.App)
			if err := s.applyQueue(ctx, k.App, k.User); err != nil {
				s.cfg.Log.Debug("cannot apply waiting profile changes yet", "app", k.App, "code", wire.Code(err))
			}
			cancel()
		}
	}
}

// BeforeWaitingChanges registers work on a user's inbox that must precede the changes that have waited
// for it. After an error, they go on waiting. It must be called before the node runs.
func (s *Service) BeforeWaitingChanges(prepare func(ctx context.Context, app, user string) error) {
	s.beforeWaiting = append(s.beforeWaiting, prepare)
}

// applyQueue applies one user's changes in order. It first learns of the erasures, leaked keys and
// deleted apps that the node has missed.
func (s *Service) applyQueue(ctx context.Context, app, user string) error {
	catchUp, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := s.cfg.Directory.CatchUp(catchUp); err != nil {
		return err
	}
	if err := s.cfg.Local.ApplyErasures(ctx, app); err != nil {
		return err
	}
	for _, prepare := range s.beforeWaiting {
		if err := prepare(ctx, app, user); err != nil {
			return err
		}
	}
	for _, c := range s.queued(app, user) {
		err := s.cfg.Cluster.CheckSigner(app, c.Signer)
		if err == nil {
			err = s.commitUnlessErased(ctx, app, user, c)
		}
		if err != nil {
			if e := wire.AsError(interrupted(err)); e.Retryable || e.Code == wire.CodeKeyMissing {
				return err
			}
			s.cfg.Log.Warn("a waiting profile change was refused", "app", app, "user", user, "err", err)
		}
		err = s.updateQueue(app, user, func(changes []change) []change {
			return slices.DeleteFunc(changes, func(other change) bool { return other.Queued == c.Queued })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// commitUnlessErased makes a change that was requested earlier, unless its user has been erased since.
func (s *Service) commitUnlessErased(ctx context.Context, app, user string, c change) error {
	since := c.Queued
	if c.Claims != (claims{}) {
		since = c.Claims.Issued
	}
	if erased, err := s.erasedSince(ctx, app, user, since); erased || err != nil {
		return err
	}
	result, _, err := s.commit(ctx, app, user, c)
	if err != nil {
		return err
	}
	// An erasure is recorded before it removes the inbox. If it is not in the log now, it will
	// remove this write; if it is, it may have passed the inbox already.
	if erased, _ := s.erasedSince(ctx, app, user, since); !erased {
		s.saveCopy(app, user, &result)
		return nil
	}
	for _, name := range []string{profileRecord, avatarRecord} {
		if _, err := s.cfg.Router.SendWait(ctx, room.PutRecord(app, user, room.RecordProfile, name, "")); err != nil {
			return err
		}
	}
	return nil
}
