package tenant

import (
	"reflect"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/revocations/entry"
)

// directoryChanged ends the sessions and calls that have lost their authority. It compares states
// instead of reading the change, because a new epoch replaces the whole directory. It finishes
// before the next change is applied, so no session sees its app's successor.
func (s *Service) directoryChanged(a dirsync.Applied) {
	epoch := s.cfg.Cluster.Copy().Epoch
	replaced := epoch != s.epoch // any app may have new revocations
	s.epoch = epoch
	lostSiteKey := false
	for _, was := range a.Old.Sites() {
		now, _ := a.New.Site(was.Name)
		lostSiteKey = lostSiteKey || was.Limited && now.Removed != was.Removed
	}
	for _, was := range a.Old.Apps() {
		now, exists := a.New.App(was.Name)
		deleted := !exists || now.ID != was.ID
		if deleted || replaced || lostSiteKey || a.Change.Suspend.App == was.Name || mayRevoke(was, now) {
			s.recheck(was.Name)
		}
	}
}

// closeSessions closes this node's sessions of revoked users, and returns their number.
func (s *Service) closeSessions(app string, revoked []directory.Expelled) int {
	hashes := make(map[string]bool, len(revoked))
	for _, r := range revoked {
		hashes[r.User] = true
	}
	return s.cfg.Disconnect(app, func(user string) bool { return hashes[directory.Expel(app, user, 0, 0).User] })
}

// logChanged ends the sessions of users whom an app's revocation log has suspended, or is erasing.
func (s *Service) logChanged(app string, added []entry.Entry) {
	if slices.ContainsFunc(added, func(e entry.Entry) bool { return e.Kind.Suspends() || e.Kind == entry.Erasing }) {
		s.recheck(app)
	}
}

// mayRevoke reports whether a change to an app can invalidate an open session. The other settings
// are read anew for each request.
func mayRevoke(was, now directory.App) bool {
	return !containsAll(now.Keys, was.Keys) || !containsAll(now.Issuers, was.Issuers) || was.Guests && !now.Guests ||
		now.Origins != "" && now.Origins != was.Origins || now.Devices != "" && now.Devices != was.Devices
}

// containsAll reports whether list has every element of part, unchanged.
func containsAll[T any](list, part []T) bool {
	return reflect.DeepEqual(list, part) || !slices.ContainsFunc(part, func(x T) bool {
		return !slices.ContainsFunc(list, func(y T) bool { return reflect.DeepEqual(x, y) })
	})
}

// keySetChanged rechecks the apps whose issuers use a key set.
func (s *Service) keySetChanged(url string) {
	for _, app := range s.cfg.Cluster.State().Apps() {
		if slices.ContainsFunc(app.Issuers, func(i directory.Issuer) bool { return i.KeySet == url }) {
			s.recheck(app.Name)
		}
	}
}

func (s *Service) recheck(app string) {
	if ended := s.cfg.Recheck(app); ended > 0 {
		s.cfg.Log.Info("ended sessions and calls after a change to their app", "app", app, "count", ended)
	}
}
