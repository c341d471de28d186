package directory

import (
	"cmp"
	"maps"
	"slices"
)

const (
	// maxSuspensions limits the suspensions of one app, and maxAllSuspensions those of all apps. The
	// oldest lifted ones are dropped to make room.
	maxSuspensions, maxAllSuspensions = 5000, 50_000
	// reservedSuspensions is what an app may have even if others have used up maxAllSuspensions.
	reservedSuspensions = 100
	// MaxSuspensionsPerChange limits the users in one Suspensions.
	MaxSuspensionsPerChange = 100
)

// Suspension locks a user out of an app. It needs feature level 4.
type Suspension struct {
	// User is a hash of the user ID, because the directory's log is kept forever.
	User string `json:"user"`
	// At is when the suspension began or was lifted, in Unix milliseconds.
	At int64 `json:"at"`
	// A Lifted suspension is kept so that restoring an older backup does not repeat it.
	Lifted bool `json:"lifted,omitzero"`
}

// NewSuspension returns the suspension of a user, with the user ID hashed.
func NewSuspension(user string, at int64, lifted bool) Suspension {
	return Suspension{hashUser(user), at, lifted}
}

// Suspensions is the change that suspends users or lifts their suspensions.
type Suspensions struct {
	App   string       `json:"app"`
	Users []Suspension `json:"users"`
	// Force also replaces records with a later time, which another node's clock may have given them.
	Force bool `json:"force,omitzero"`
}

// appSuspensions maps Suspension.User to At, which is negated if the suspension was lifted.
type appSuspensions map[string]int64

// SuspendedSince returns when a user was suspended, in Unix milliseconds, or 0 if the user is not.
func (s *State) SuspendedSince(app, user string) int64 {
	users := s.suspensions[app]
	if len(users) == 0 {
		return 0
	}
	return max(0, users[hashUser(user)])
}

// SuspensionOf returns the record of a user's last suspension. At is 0 if there is none.
func (s *State) SuspensionOf(app, user string) Suspension {
	users := s.suspensions[app]
	if len(users) == 0 {
		return Suspension{}
	}
	hash := hashUser(user)
	return Suspension{hash, max(users[hash], -users[hash]), users[hash] < 0}
}

// Suspended reports whether a user is suspended from an app.
func (s *State) Suspended(app, user string) bool { return s.SuspendedSince(app, user) > 0 }

// Suspensions returns the suspensions of an app, including lifted ones, oldest first.
func (s *State) Suspensions(app string) []Suspension { return s.suspensions[app].sorted() }

func (a appSuspensions) sorted() (list []Suspension) {
	for user, at := range a {
		list = append(list, Suspension{user, max(at, -at), at < 0})
	}
	slices.SortFunc(list, func(x, y Suspension) int { return cmp.Or(cmp.Compare(x.At, y.At), cmp.Compare(x.User, y.User)) })
	return list
}

// suspensionsSince returns the suspensions of an app that are in force in s, but not in old.
func (s *State) suspensionsSince(old *State, app string) []Suspension {
	added := appSuspensions{}
	for user, at := range s.suspensions[app] {
		if at > 0 && old.suspensions[app][user] <= 0 {
			added[user] = at
		}
	}
	return added.sorted()
}

func (s *State) suspend(c Suspensions) *Refusal {
	switch _, exists := s.apps[c.App]; {
	case s.level < LevelDerivedLists:
		return refuse(CodeBadRequest, "suspending users needs feature level %d", LevelDerivedLists)
	case !exists:
		return refuse(CodeNotFound, "app %q not found", c.App)
	case c.App == SystemApp:
		return refuse(CodeBadRequest, "the users of the system app %q cannot be suspended", c.App)
	case len(c.Users) == 0 || len(c.Users) > MaxSuspensionsPerChange:
		return refuse(CodeBadRequest, "the change has %d suspensions: must have between 1 and %d", len(c.Users), MaxSuspensionsPerChange)
	}
	users := appSuspensions{}
	maps.Copy(users, s.suspensions[c.App])
	for _, u := range c.Users {
		if len(u.User) != len(hashUser("")) || u.At <= 0 || u.At >= 1<<53 {
			return refuse(CodeBadRequest, "invalid suspension of %.40q at %d: must have a user's hash and a time", u.User, u.At)
		}
		users.put(u, c.Force)
	}
	space := maxAllSuspensions
	for app, others := range s.suspensions {
		if app != c.App {
			space -= len(others)
		}
	}
	space = max(space, reservedSuspensions, len(s.suspensions[c.App]))
	if !users.shrinkTo(min(space, maxSuspensions)) {
		return refuse(CodeTooMany, "too many users are suspended: the limit is %d in an app, and %d in all apps", maxSuspensions, maxAllSuspensions)
	}
	s.setSuspensions(c.App, users)
	return nil
}

func (a appSuspensions) put(u Suspension, force bool) {
	was := a[u.User]
	changed := max(was, -was)
	if force && u.Lifted == (was <= 0) || !force && u.At <= changed {
		return
	}
	if a[u.User] = max(u.At, changed+1); u.Lifted {
		a[u.User] *= -1
	}
}

// shrinkTo drops the oldest lifted suspensions, and reports whether at most limit records remain.
func (a appSuspensions) shrinkTo(limit int) bool {
	if len(a) <= limit {
		return true
	}
	for _, u := range a.sorted() {
		if u.Lifted && len(a) > limit {
			delete(a, u.User)
		}
	}
	return len(a) <= limit
}

// setSuspensions stores the suspensions of an app. Empty maps become nil, as they are after a snapshot.
func (s *State) setSuspensions(app string, users appSuspensions) {
	all := map[string]appSuspensions{}
	maps.Copy(all, s.suspensions)
	if all[app] = users; len(users) == 0 {
		delete(all, app)
	}
	if s.suspensions = all; len(all) == 0 {
		s.suspensions = nil
	}
}
