//go:build e2e && unix

package main

import (
	"io"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func TestTeamCommands(t *testing.T) {
	t.Parallel()
	c := newJoiner(t)
	data := c.data("fra-1")
	prints := func(command string, wants ...string) string {
		t.Helper()
		out := output(t, c.home, "", append(strings.Fields(command), "--data", data)...)
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %s lacks %s", command, out, want)
			}
		}
		return out
	}
	addr := freeAddr(t)
	prints("setup --domain 127.0.0.1 --app crew --chat --region fra --listen " + addr)
	cli.Must(program(t, c.home, "run", "--data", data).Start())
	c.waitAlive("fra-1", 1)
	defaults := []string{`"recall_s":0`, `"chat_page":true`, `"calls":true`}
	prints("apps show crew --json", defaults...)
	prints("apps create older")
	prints("apps show older --json", `"recall_s":120`)
	prints("apps set older --team --json", defaults...)
	prints("apps set older --team --recall 1m --user-invites --default-rooms a,b --json", `"recall_s":60`, `"user_invites":true`, `"default_rooms":"a,b"`)
	prints("apps set older --e2ee --json", `"e2ee":true`)
	prints("users devices bob --e2ee --app older --json", "[]")

	prints("rooms create general --access members --app crew")
	prints("rooms channels ener --app crew", "general")
	prints("rooms webhooks create general CI --app crew", "https://"+addr+"/v1/webhooks/crew/")
	hook := lines[[]admin.IncomingWebhook](t, prints("rooms webhooks list general --app crew --json", `"name":"CI"`))[0][0]
	prints("rooms webhooks delete general --app crew "+hook.ID, "Revoked")
	prints("rooms webhooks list general --app crew --json", "[]")

	prints("apps invite older ann --admin", "#invite=")
	prints("rooms channels --app older --json", `"room":"a"`, `"room":"b"`)
	prints("apps admins add older bob", "bob is an administrator")
	prints("apps admins remove older ann", "no longer")
	if list := prints("apps admins list older", "USER", "bob"); strings.Contains(list, "ann") {
		t.Errorf("a removed administrator is listed: %s", list)
	}

	prints("rooms create board --access group --app crew")
	prints("groups add --region fra --allow fra --count 1")
	prints("apps rules put older * fra --allow fra")
	expectOutputs(t, c.home, [][2]string{
		{"sites add plant --apps older --data " + data, `!residency rule "*" of app older`},
	})
	for command, want := range map[string]string{
		"apps set crew --default-rooms general":        "",
		"apps set crew --default-rooms general,genral": `"genral" does not exist`,
		"apps set crew --default-rooms board":          "cannot join",
		"path general --from fra --app crew":           "",
		"path genral --from fra --app crew":            `"genral" does not exist`,
		"export genral --app crew":                     `"genral" has no events`,
		"sites add shop --apps crew":                   "",
		"sites add mill --apps older --exception":      "",
	} {
		stderr := heard{also: io.Discard}
		status := run(t.Context(), append(strings.Fields(command), "--home", c.home, "--data", data), strings.NewReader(""), io.Discard, &stderr)
		if got := stderr.String(); status != exitOK || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got status %d and the warning %q, want %q", command, status, got, want)
		}
	}
}
