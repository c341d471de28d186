package directory

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"
)

// Expelled is a session revocation: the tokens of one user that were issued before a given time are
// invalid. Since directory format 6.
type Expelled struct {
	App string `json:"app"`
	// User is a hash of the user ID, because the directory's log is kept forever.
	User string `json:"user"`
	// Before is the time of the revocation. Until is the time by which all earlier tokens have
	// expired, so that the record can be dropped. Both are in Unix milliseconds.
	Before int64 `json:"before_ms"`
	Until  int64 `json:"until_ms"`
	// Erasure marks the revocation of an erased user. Since directory format 8.
	Erasure bool `json:"erasure,omitzero"`
}

// maxRevocations limits an app's revocations. Beyond it, the oldest are dropped. Erasures are
// counted separately, so that a bulk erasure lets no disconnected user back in. From feature level 5,
// nodes copy all of them to the app's revocation log, which drops none.
const maxRevocations = 1000

// Expel returns a session revocation for a user, with the user ID hashed; see [Expelled].
func Expel(app, user string, before, until int64) Expelled {
	return Expelled{App: app, User: hashUser(user), Before: before, Until: until}
}

func hashUser(user string) string {
	sum := sha256.Sum256([]byte(user))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// Is reports whether e revokes the sessions of the given user.
func (e Expelled) Is(user string) bool { return e.User == hashUser(user) }

// Expelled returns the time at which a user's sessions were revoked; tokens issued earlier are
// invalid. It returns 0 if there is no revocation, or if now is past its Until, so that tokens
// without an issue time are accepted again. Times are in Unix milliseconds.
func (s *State) Expelled(app, user string, now int64) (before int64) {
	if len(s.revocations[app]) == 0 {
		return 0
	}
	if e := s.revocation(app, hashUser(user)); e.Until >= now {
		return e.Before
	}
	return 0
}

// SignedOutAt returns the time of a user's last revocation or change of suspension that s still has,
// even if it has expired or was lifted, or 0. It is in Unix milliseconds.
func (s *State) SignedOutAt(app, user string) int64 {
	hash := hashUser(user)
	at := s.suspensions[app][hash]
	return max(at, -at, s.revocation(app, hash).Before)
}

// Revocations returns the session revocations of an app, oldest first.
func (s *State) Revocations(app string) []Expelled { return s.revocations[app] }

// Knows reports whether s already has the revocation e, or a later one for the same user.
func (s *State) Knows(e Expelled) bool { return s.revocation(e.App, e.User).Before >= e.Before }

func (s *State) revocation(app, userHash string) Expelled {
	for _, e := range s.revocations[app] {
		if e.User == userHash {
			return e
		}
	}
	return Expelled{}
}

func (s *State) revokeSessions(e Expelled) *Refusal {
	if _, ok := s.apps[e.App]; !ok {
		return refuse(CodeNotFound, "app %q not found", e.App)
	}
	if r := checkName("user", e.User, nameBytes); r != nil {
		return r
	}
	s.eraseUserHome(e)
	list := slices.DeleteFunc(slices.Clone(s.revocations[e.App]), func(x Expelled) bool { return x.User == e.User || x.Until < e.Before })
	earlier := s.revocation(e.App, e.User)
	e.Erasure = e.Erasure && (earlier.Erasure || earlier.Until < e.Before)
	e.Before = max(e.Before, earlier.Before) // another node's clock may be ahead
	list = append(list, e)
	for i, kept := len(list)-1, 0; i >= 0; i-- {
		if list[i].Erasure != e.Erasure {
			continue
		}
		if kept++; kept > maxRevocations {
			list = slices.Delete(list, i, i+1)
		}
	}
	s.revocations = maps.Clone(s.revocations)
	s.revocations[e.App] = list
	return nil
}
