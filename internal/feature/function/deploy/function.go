package deploy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/function/sandbox"
)

// AuthorPrefix and a function's name make the author of its messages. No token can name such a user.
const AuthorPrefix = "starling/function/"

// Function is the active version of a function, with what is needed to run it.
type Function struct {
	admin.Function
	Module  sandbox.Module
	Secrets map[string]string
}

// Key names the function in a journal. One that is deleted and deployed again gets another key.
func (f *Function) Key() string { return fmt.Sprint(f.Name, "@", f.Created.UnixNano()) }

// Author returns the user that the function sends messages as.
func (f *Function) Author() string { return AuthorPrefix + f.Name }

// Covers reports whether a room triggers the function.
func (f *Function) Covers(name string) bool { return covers(f.Rooms, name) }

func covers(prefixes []string, name string) bool {
	matches := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return !isLimited(prefixes) || slices.ContainsFunc(prefixes, matches)
}

// isLimited reports whether a list of room prefixes leaves out any rooms.
func isLimited(prefixes []string) bool {
	return len(prefixes) > 0 && !slices.Contains(prefixes, admin.AllFunctionRooms)
}

// HandlesEvents reports whether the function exports onMessage or onEvent.
func (f *Function) HandlesEvents() bool {
	return f.Has(admin.ExportOnMessage) || f.Has(admin.ExportOnEvent)
}
