package profile

import (
	"context"
	"encoding/json"
	"hash/maphash"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// maxCopiedProfiles limits the profiles of one app that a site copies before anyone asks for them.
	maxCopiedProfiles = 10_000
	// copyBytesPerHour is the share of the uplink that this may take, where a request counts as
	// copyRequestBytes. It decides the time between two passes, which is at least minCopyInterval.
	// The first freeCopyBytes of a pass do not count. While nothing changes, the time doubles until
	// the passes take idleCopyBytesPerHour.
	copyBytesPerHour, idleCopyBytesPerHour = 100_000, 5_000
	freeCopyBytes                          = 4 << 10
	copyRequestBytes                       = 600
	minCopyInterval                        = 10 * time.Second
)

// Run applies waiting changes and, at a site, copies the other regions' profiles until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	loops.Go(func() { s.applyQueues(ctx) })
	loops.Go(func() { s.sweepNames(ctx) })
	var content maphash.Hash
	for pause := queueInterval; s.cfg.Cluster.AtSite() && ctx.Err() == nil; {
		backoff.Sleep(ctx, pause)
		site, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region)
		bytes, before := 0, content.Sum64()
		content.Reset()
		for _, app := range site.Apps {
			if !site.Limited || s.cfg.Cluster.State().UsersMaySearch(app) {
				bytes += s.copyProfiles(ctx, app, &content)
			}
		}
		if content.Sum64() != before {
			pause = 0
		}
		idle := min(2*pause, time.Duration(bytes)*(time.Hour/idleCopyBytesPerHour))
		pause = max(minCopyInterval, idle, time.Duration(bytes-freeCopyBytes)*(time.Hour/copyBytesPerHour))
	}
	loops.Wait()
	return nil
}

// copyProfiles copies an app's profiles from the reachable groups of ordinary regions. It adds them to
// content, and estimates the traffic.
func (s *Service) copyProfiles(ctx context.Context, app string, content *maphash.Hash) (bytes int) {
	ctx, cancel := s.cfg.Cluster.WithApp(ctx, app)
	defer cancel()
	state, left := s.cfg.Cluster.State(), maxCopiedProfiles
	for _, g := range state.Groups() {
		if site, ofSite := state.Site(g.Region); ofSite && site.Removed == 0 || s.cfg.Replicas.Has(g.ID) || !state.GroupHolds(g.ID, app) || s.cfg.Router.GroupCutOff(g.ID) {
			continue
		}
		args := peerop.ScanUsersArgs{App: app, Group: g.ID, Region: s.cfg.Cluster.Region, Scan: peerop.UserScan{ByPrefix: true, Limit: admin.DefaultUserPage, Budget: admin.MaxUserPage}}
		for left > 0 {
			found, err := askGroup(ctx, s, inboxOf(app, args.Scan.After), g.ID, false, peerop.ScanUsers, args)
			if bytes += copyRequestBytes; err != nil {
				break
			}
			for _, p := range found.Users {
				s.saveCopy(app, p.User, &p)
				n, _ := content.WriteString(encodeCopy(&p)) // never fails
				bytes += n
			}
			if found.Upto == "" {
				break
			}
			args.Scan.After, left = found.Upto, left-admin.DefaultUserPage
		}
	}
	return bytes
}

func encodeCopy(p *admin.Profile) string {
	if p == nil || p.Restricted {
		return ""
	}
	value, _ := json.Marshal(p) // strings and numbers cannot fail
	return string(value)
}

// saveCopy keeps a profile at a site that does not hold its inbox. A nil profile deletes the copy.
func (s *Service) saveCopy(app, user string, p *admin.Profile) {
	if !s.cfg.Cluster.AtSite() {
		return
	}
	s.keepAtSite(localstore.Profile.Key(app, user), encodeCopy(p))
	avatar := localstore.Avatar.Key(app, user)
	if image := s.cfg.Local.Get(avatar); image != "" && (p == nil || p.Avatar != s.avatarPath(app, user, digest(image))) {
		s.cfg.Local.Copy(avatar, "")
	}
}

func (s *Service) keepAtSite(k localstore.Key, value string) {
	if !s.cfg.Cluster.AtSite() || s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(inboxOf(k.App, k.User))) {
		value = ""
	}
	s.cfg.Local.Copy(k, value)
}

// lookup is lookupStored with what this node knows besides: its copy of a profile that is
// unavailable, and the changes that wait here.
func (s *Service) lookup(ctx context.Context, app string, users []string, fresh bool) []peerop.ProfileAnswer {
	answers := s.lookupStored(ctx, app, users, fresh)
	for i, user := range users {
		a, changes := &answers[i], s.queued(app, user)
		if !a.Unavailable {
			s.saveCopy(app, user, a.Profile)
		} else if value := s.cfg.Local.Get(localstore.Profile.Key(app, user)); value != "" {
			a.Profile = &admin.Profile{Stale: true}
			_ = json.Unmarshal([]byte(value), a.Profile) // encodeCopy wrote it
		} else if fresh && len(changes) > 0 {
			*a = s.lookupStored(ctx, app, []string{user}, false)[0]
		}
		for _, c := range changes {
			if changed, err := s.withChange(app, user, a.Profile, c); err == nil {
				a.Profile = &changed
			}
		}
		a.Unavailable = a.Unavailable && a.Profile == nil
	}
	return answers
}

// localAvatar returns the avatar record with a digest if it waits on this node, or if the node has a
// copy and the inbox is unreachable. Otherwise it returns "".
func (s *Service) localAvatar(app, user, image string) string {
	for _, c := range s.queued(app, user) {
		if c.Image != nil && digest(*c.Image) == image {
			return *c.Image
		}
	}
	if value := s.cfg.Local.Get(localstore.Avatar.Key(app, user)); digest(value) == image && s.cfg.Router.RoomCutOff(inboxOf(app, user)) {
		return value
	}
	return ""
}
