//go:build e2e

package main

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// useNewApp does in an app what people do who have just made it.
func useNewApp(t *testing.T, home, name string) {
	t.Helper()
	in := func(args ...string) []string { return append(args, "--app", name) }
	refused := func(want string, args ...string) {
		t.Helper()
		var said strings.Builder
		if status := run(t.Context(), append([]string{"--home", home}, args...), strings.NewReader(""), &said, &said); status != exitFailed || said.String() != "edge-node: "+want+"\n" {
			t.Errorf("%q ends with %d and %q, not with %q", args, status, &said, want)
		}
	}
	output(t, home, "", in("rooms", "create", "team", "--access", "group", "--as", "alice")...)
	output(t, home, "", in("messages", "send", "team", "hello", "--as", "alice", "--token", strings.TrimSpace(output(t, home, "", in("token", "alice")...)))...)
	if got := output(t, home, "", in("messages", "list", "team")...); !strings.Contains(got, "alice: hello") {
		t.Errorf("in the room stands\n%s", got)
	}
	for _, room := range []string{"team", "none"} { // bob is in neither
		refused("not_found: room "+room+" does not exist", in("messages", "list", room, "--as", "bob")...)
	}
	hook := []string{"webhooks", "put", name, "crm", "https://127.0.0.1:1/"}
	if first, again := output(t, home, "", hook...), output(t, home, "", hook...); !strings.HasPrefix(first, "whsec_") || again != first {
		t.Errorf("the secret of a webhook is %q, and when it is put again %q", first, again)
	}
	refused(`bad_request: invalid event kind "mesage": must be one of message, action, join, leave, create, edit, recall, react, pin, invite, kick, ban, mute, appoint, set, expire, delete, describe, offline`, append(hook, "--events", "mesage")...)
	var said strings.Builder
	if status := run(t.Context(), []string{"--home", home, "apps", "keys", "delete", name, cli.KeyName(name)}, strings.NewReader(""), &said, &said); status != exitOK || !strings.Contains(said.String(), "last key") {
		t.Errorf("deleting the last key: status %d, %s", status, &said)
	}
	refused(`app "`+name+`" has no signing key; create one with: edge-node apps keys create `+name+" "+cli.KeyName(name), in("rooms")...)
	output(t, home, "", "apps", "keys", "create", name, cli.KeyName(name))
	output(t, home, "", in("rooms")...)
}
