//go:build e2e

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

// TestRepeatedCommandsKeepOmittedFlags repeats each put and deploy with only its arguments.
func TestRepeatedCommandsKeepOmittedFlags(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra", "--no-sync")
	var large strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&large, "word%c%c%c\n", 'a'+i/100, 'a'+i/10%10, 'a'+i%10)
	}
	code, list, tools := filepath.Join(dir, "f.js"), filepath.Join(dir, "words.txt"), filepath.Join(dir, "bot.json")
	for name, text := range map[string]string{
		code: "export function beforeSend() {}", list: large.String(),
		tools: `{"tools": [{"name": "t", "url": "http://127.0.0.1:1/t"}]}`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	hook, deploy := "webhooks put demo h http://127.0.0.1:1/", "functions deploy demo f "+code
	bot, filter := "bots put demo b", "apps filters put demo rude"
	expectOutputs(t, home, [][2]string{
		{hook + " --events edit --batch 5", "whsec_"},
		{hook + "new", "keeping the stored events, batch"},
		{hook + " --within 1s", "!require --before-send"},
		{hook + " --before-send", "before-send, 5s\n"},
		{hook + " --within 2s --fail-open", "before-send, 2s, fail-open\n"},
		{hook + "new", "before-send, 2s, fail-open\n"},
		{hook + " --closed", "before-send, 2s, closed\n"},
		{hook + " --reset withn", "!must be one of"},
		{hook + " --reset within,closed", "before-send, 5s\n"},
		{hook + " --reset all", "(all)"},

		{deploy + " --room-prefix help- --allow-host a.example --fail-open", "version 1"},
		{deploy, "unchanged at version 1 (beforeSend; rooms: help-*; hosts: a.example; fail-open)"},
		{deploy + " --fail-closed --reset allow-host", "(beforeSend; rooms: help-*; fail-closed)"},
		{deploy + " --reset all", "(beforeSend; rooms: all)"},

		{filter + " --file " + list + " --mask", "(1000 entries)"},
		{filter + " --domains spam.example", "keeping the stored words, mask"},
		{"messages send lobby wordjjj --as alice", ""}, {"messages list lobby", "*******"},
		{filter + " --words darn", "spam.example"},

		{bot + " --url http://127.0.0.1:1/v1 --model m --regions fra --file " + tools, "whsec_"},
		{bot + " --model n", "keeping the stored url, regions, tools"},

		{"groups add --region fra --count 1 --allow fra", ""},
		{"apps rules put demo eu/* fra --allow fra", "allow=fra"},
		{"apps rules put demo eu/* fra --transit", "allow=fra"},
	})
	shown := lines[admin.Bot](t, output(t, home, "", "bots", "show", "demo", "b", "--json"))[0]
	if shown.Model != "n" || len(shown.Regions) != 1 || len(shown.Tools) != 1 || !shown.Tools[0].HasSecret {
		t.Errorf("the bot is %+v", shown)
	}
	m.stop(t)
}
