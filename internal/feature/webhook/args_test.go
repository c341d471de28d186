package webhook

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/peerop"
)

// Older nodes and command lines send and expect exactly these arguments.
func TestOptionalArgumentsKeepTheirWireForm(t *testing.T) {
	name := "after" // a room can have the name of the flag
	for want, args := range map[string]admin.ReplayHookArgs{
		"shop log seq=1":             {App: "shop", Name: "log", From: "seq=1"},
		"shop log seq=1 after":       {App: "shop", Name: "log", From: "seq=1", Room: &name},
		"shop log seq=1 after after": {App: "shop", Name: "log", From: "seq=1", Room: &name, After: true},
	} {
		q := admin.ReplayHook.Query(args)
		parsed, err := admin.ReplayHook.ParseArgs(q)
		if got := strings.Join(q.Args, " "); got != want || err != nil || !reflect.DeepEqual(parsed, args) {
			t.Errorf("sent %q and parsed %+v (%v), want %q", got, parsed, err, want)
		}
	}
	q := admin.DeleteHook.Query(admin.DeleteHookArgs{ID: "id", App: "shop", Name: "words", Filter: true})
	if want := []string{"id", "shop", "words", directory.Filter}; !slices.Equal(q.Args, want) {
		t.Errorf("sent %q, want %q", q.Args, want)
	}
}

func TestConnectedUsersAcceptsAFullBatch(t *testing.T) {
	q := peerop.ConnectedUsers.Query(peerop.ConnectedUsersArgs{App: "shop", Users: make([]string, hook.UsersAsked)})
	if _, err := peerop.ConnectedUsers.ParseArgs(q); err != nil {
		t.Error(err)
	}
}
