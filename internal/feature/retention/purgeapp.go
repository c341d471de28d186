package retention

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

const (
	// purgePollInterval is how often a node compares the directory's deletions with its groups.
	purgePollInterval = time.Second
	// noGroup has no replicas, so its scrub covers only the node-local records.
	noGroup = 1 << 31
)

// runAppPurges removes deleted apps from the groups that this node leads, until ctx ends.
func (s *Service) runAppPurges(ctx context.Context) {
	var workers sync.WaitGroup
	defer workers.Wait()
	var busy sync.Map // groups
	for ; ctx.Err() == nil; backoff.Sleep(ctx, purgePollInterval) {
		for group := range s.cfg.Replicas.LedAt(directory.LevelLifecycle) {
			if s.cfg.Replicas.LastPurge(group) == s.cfg.Cluster.State().LastDeletion() {
				continue
			}
			if _, running := busy.LoadOrStore(group, true); running {
				continue
			}
			workers.Go(func() {
				defer busy.Delete(group)
				if err := s.purgeApps(ctx, group); err != nil {
					s.cfg.Log.Debug("failed to remove a deleted app; retrying", "group", group, "err", err)
				}
			})
		}
		s.releaseNames(ctx)
	}
}

// purgeApps applies the directory's deletions to a group, in order.
func (s *Service) purgeApps(ctx context.Context, group uint32) error {
	state := s.cfg.Cluster.State()
	g, _ := state.Group(group)
	for _, d := range state.Deletions() {
		for more := d.Number > s.cfg.Replicas.LastPurge(group); more; {
			attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
			ack, err := s.cfg.Router.ProposeWait(attempt, group, room.PurgeApp(state.NameIn(g.Region, d), d.Number))
			cancel()
			if err != nil {
				return err
			}
			more = ack.Seq > 0
		}
	}
	if state.IsSite(g.Region) { // its records are not trusted, and the other groups have them too
		return nil
	}
	return s.repeatLostDeletion(ctx, group)
}

// repeatLostDeletion deletes an app again that a group has removed, but that the directory has
// again after a recovery with data loss.
func (s *Service) repeatLostDeletion(ctx context.Context, group uint32) error {
	current := s.cfg.Cluster.Copy()
	if _, untrusted := current.State.SiteOfGroup(group); !current.Recovered() || untrusted {
		return nil
	}
	var purges []room.Purge
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { purges = room.Purges(r) })
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	for _, p := range purges {
		if p.Number > current.State.LastDeletion() { // if only this node lags, the directory refuses the number
			app, _ := current.State.App(p.App)
			change := directory.Change{EndApp: directory.Deletion{App: p.App, ID: app.ID, Number: p.Number}}
			return s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, change)
		}
	}
	return err
}

// releaseNames frees the names of the apps that all groups have removed. It runs on the directory's leader.
func (s *Service) releaseNames(ctx context.Context) {
	state := s.cfg.Cluster.State()
	upto := state.Released()
	if upto == state.LastDeletion() || s.cfg.Replicas.Host().Leader(0) != s.cfg.Cluster.Node {
		return
	}
	progress := s.gatherPurges(ctx, nil)
	groups := state.Groups()
	for _, d := range state.Deletions() {
		if slices.ContainsFunc(groups, func(g directory.Group) bool { return progress.awaits(state, g, d) }) {
			break
		}
		upto = d.Number
	}
	if upto <= state.Released() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if err := s.cfg.Directory.Change(ctx, rand.Text(), directory.SystemApp, directory.Change{ReleaseApps: upto}); err != nil {
		s.cfg.Log.Debug("failed to release the names of deleted apps; retrying", "err", err)
	}
}

// scheduleLocalScrub records that the disk still has node-local records of a deleted app, such as
// pending sends. The node may have no replica whose scrub would cover them.
func (s *Service) scheduleLocalScrub(app cluster.EndedApp) error {
	number := s.cfg.Cluster.State().LastDeletionOf(app.Name)
	if app.Creating || number == 0 {
		return nil
	}
	return s.cfg.Replicas.Host().Keep(consensus.Note{Key: localScrubKey(number), Value: []byte{1}})
}

func localScrubKey(deletion uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{localScrubPrefix}, deletion)
}

func (s *Service) hasLocalRecords(_ context.Context, d directory.Deletion) bool {
	value, err := s.cfg.Replicas.Host().Note(localScrubKey(d.Number))
	return value != nil || err != nil
}

// scrubLocalRecords performs the scrubs of scheduleLocalScrub and scheduleScrubWithoutReplicas.
func (s *Service) scrubLocalRecords(ctx context.Context) error {
	host := s.cfg.Replicas.Host()
	var done []consensus.Note
	erasures := s.localErasure.current()
	err := host.Notes([]byte{localScrubPrefix}, func(n consensus.Note) error {
		done = append(done, consensus.Note{Key: append([]byte(nil), n.Key...)})
		return nil
	})
	if err != nil || len(done) == 0 {
		return err
	}
	if err := s.scrubDisk(ctx, noGroup); err != nil {
		return err
	}
	return s.localErasure.ifUnchanged(erasures, func() error { return host.Keep(done...) })
}
