package grant

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Scope is a set of what the keys of an app may grant.
type Scope uint8

// The scopes.
const (
	Read   Scope = 1 << iota // follow and read rooms
	Send                     // say something, and change what was said
	Manage                   // make rooms, and say who is in them with which role
	ActAs                    // speak for any user of the app

	Every = Read | Send | Manage | ActAs // all of them
)

// Scopes are the names of all scopes, in order.
var Scopes = []string{"read", "send", "manage", "act_as"}

// String returns the names with spaces between.
func (s Scope) String() string { return strings.Join(s.Names(), " ") }

// Names returns the names of the scopes in s.
func (s Scope) Names() (names []string) {
	for i, name := range Scopes {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// scopeOf returns the scopes of these names. A name of a later release means nothing here.
func scopeOf(names ...string) (s Scope) {
	for _, name := range names {
		if i := slices.Index(Scopes, name); i >= 0 {
			s |= 1 << i
		}
	}
	return s
}

// Lacking returns the scopes that a key with these does not have. One without any has all.
func Lacking(scopes []string) Scope {
	if len(scopes) == 0 {
		return 0
	}
	return Every &^ scopeOf(scopes...)
}

// Rooms says which rooms a token is for, and what it grants there. Only RoomsOf makes them.
type Rooms string

// RoomsBytes bounds the patterns of a token together: a node keeps them for each session.
const RoomsBytes = 4 << 10

// RoomsOf returns the rooms of a token: the scopes for each pattern, which is a whole id or, with
// a * at its end, how ids begin. nil = the token does not speak of rooms, and so is for all.
func RoomsOf(scopes map[string][]string) (Rooms, error) {
	if scopes == nil {
		return "", nil
	}
	b := []byte("\n") // so that no rooms are not all rooms
	for _, pattern := range slices.Sorted(maps.Keys(scopes)) {
		if strings.ContainsRune(pattern, '\n') {
			return "", fmt.Errorf("invalid room pattern %q: must not contain a line break", pattern)
		}
		b = append(append(append(b, byte(scopeOf(scopes[pattern]...))+'0'), pattern...), '\n')
	}
	if len(b) > RoomsBytes {
		return "", fmt.Errorf("the token's room list has %d bytes, the limit is %d", len(b), RoomsBytes)
	}
	return Rooms(b), nil
}

// allow reports whether one of the patterns that a room matches has a scope. What is no room
// matches * alone.
func (r Rooms) allow(id string, needs Scope) bool {
	for line := range strings.SplitSeq(string(r), "\n") {
		if line == "" || Scope(line[0]-'0')&needs != needs {
			continue
		}
		if begin, open := strings.CutSuffix(line[1:], "*"); id == line[1:] || open && strings.HasPrefix(id, begin) {
			return true
		}
	}
	return false
}
