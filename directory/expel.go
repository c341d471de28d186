package directory

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"
)

// Expelled says that an app has ended the sessions of a user: tokens from before are good for
// nothing. Since format 6.
type Expelled struct {
	App string `json:"app"`
	// User stands for the name: the log of the directory is kept for ever, and names nobody.
	User string `json:"user"`
	// Before is when that was, and Until when no token from before is good anyway; Unix ms.
	Before int64 `json:"before_ms"`
	Until  int64 `json:"until_ms"`
}

// maxExpelled bounds those of an app; the first ones are forgotten beyond it.
const maxExpelled = 1000

// Expel makes an Expelled of a user.
func Expel(app, user string, before, until int64) Expelled {
	return Expelled{App: app, User: shortPrint(user), Before: before, Until: until}
}

func shortPrint(user string) string {
	sum := sha256.Sum256([]byte(user))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// Is reports whether e is of a user of its app.
func (e Expelled) Is(user string) bool { return e.User == shortPrint(user) }

// Expelled returns the time before which tokens of a user are good for nothing, in Unix ms; 0 =
// there is none. Now is the time at which a token comes: one that does not say when it was made is
// good again once none from before can be.
func (s *State) Expelled(app, user string, now int64) (before int64) {
	if len(s.expelled[app]) == 0 {
		return 0
	}
	if e := s.expulsion(app, shortPrint(user)); e.Until >= now {
		return e.Before
	}
	return 0
}

// Knows reports whether that is known already, or something later of the user.
func (s *State) Knows(e Expelled) bool { return s.expulsion(e.App, e.User).Before >= e.Before }

func (s *State) expulsion(app, print string) Expelled {
	for _, e := range s.expelled[app] {
		if e.User == print {
			return e
		}
	}
	return Expelled{}
}

func (s *State) expel(e Expelled) *Refusal {
	if _, ok := s.apps[e.App]; !ok {
		return refuse(CodeNotFound, "app %q not found", e.App)
	}
	if r := checkName("user", e.User, nameBytes); r != nil {
		return r
	}
	list := slices.DeleteFunc(slices.Clone(s.expelled[e.App]), func(x Expelled) bool { return x.User == e.User || x.Until < e.Before })
	e.Before = max(e.Before, s.expulsion(e.App, e.User).Before) // another node's clock may be ahead
	s.expelled = maps.Clone(s.expelled)
	s.expelled[e.App] = append(list[max(0, len(list)+1-maxExpelled):], e)
	return nil
}
