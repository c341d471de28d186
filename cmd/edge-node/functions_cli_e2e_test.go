//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
)

const guideFunction = `export function beforeSend(message) {
  return { action: 'rewrite', content: message.content.replaceAll('teh', 'the') }
}

export async function onMessage(message, ctx) {
  const count = ((await ctx.state.get('count')) ?? 0) + 1 // state is per function and room
  await ctx.state.set('count', count)
  if (message.content === '/count') await ctx.send(` + "`count ${count}`" + `)
}
`

// TestFunctionCommands deploys good and bad versions of one function to a node process.
func TestFunctionCommands(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra", "--no-sync")
	for name, text := range map[string]string{
		"count.js":       guideFunction,
		"syntax.ts":      "export function onMessage() {\n  const a: number = ;\n}\n",
		"top.js":         "export function onMessage() {}\nmissing()\n",
		"none.js":        "export function onMesage() {}\n",
		"truncated.wasm": "\x00asm\x01\x00\x00\x00\x01\xff\xff",
		"large.wasm":     "\x00asm" + strings.Repeat("\x00", admin.MaxFunctionBytes),
		"throws.ts":      "import { check } from './check'\nexport const onCall = (input: string) => [check(input)]\n",
		"check.ts":       "\ufeff// Saved on Windows.\r\nexport function check(text: string) {\r\n  throw new Error('bad ' + text)\r\n}\r\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	deploy := "functions deploy demo f " + dir + string(filepath.Separator)
	count := func(want string) {
		t.Helper()
		output(t, home, "", "messages", "send", "lobby", "/count", "--as", "alice")
		waitFor(t, want, func() bool { return strings.Contains(output(t, home, "", "messages", "list", "lobby"), want) })
	}
	expectOutputs(t, home, [][2]string{
		{deploy + "count.js", "deployed f version 1 (beforeSend, onMessage; rooms: all)"},
		{deploy + "count.js", "f is unchanged at version 1"},
		{"messages send lobby teh-end --as alice", ""}, {"messages list lobby", "the-end"},
		{deploy + "syntax.ts", `!syntax.ts:2:21: Unexpected ";"`},
		{deploy + "top.js", "!top.js:2:1: ReferenceError: missing is not defined"},
		{deploy + "none.js", "!onMessage"},
		{deploy + "truncated.wasm", "!module"},
		{deploy + "large.wasm", "!large.wasm is too large"},
		{"functions rollback demo f", "!no version before version 1"},
	})
	count("count 2")

	followed, stopFollowing := background(t, home, "functions", "logs", "demo", "--follow")
	defer time.AfterFunc(patience, stopFollowing).Stop()
	expectOutputs(t, home, [][2]string{
		{deploy + "throws.ts --allow-host API.example.com", "deployed f version 2 (onCall; rooms: all; hosts: api.example.com)"},
		{`functions invoke demo f "\u001b[2J" --room lobby`, "!Error: bad \ufffd[2J"},
		{"functions logs demo f", "Error: bad \ufffd[2J\n    3 | throw new Error('bad ' + text)\n    at check (check.ts:3:"},
		{"functions logs demo --json", `"text":"check.ts:3:`},
		{"functions show demo f", "count.js"},
		{"functions rollback demo f", "version 1 of f is active (beforeSend, onMessage; rooms: all)"},
		{"functions rollback demo f 2", "!version 2 may call api.example.com"},
		{"functions list demo", "beforeSend,onMessage"},
	})
	if line, err := followed.ReadString('\n'); !strings.Contains(line, "f v2 onCall lobby: check.ts:3:") {
		t.Errorf("logs --follow printed %q: %v", line, err)
	}
	stopFollowing()
	count("count 3")

	output(t, home, "hunter2\n", "functions", "secrets", "set", "demo", "f", "KEY")
	expectOutputs(t, home, [][2]string{
		{"functions secrets list demo f --json", `["KEY"]`},
		{"functions secrets delete demo f KYE", `!has no secret "KYE"`}, {"functions secrets delete demo f KEY", "deleted secret KEY"},
		{"functions failures demo --json", "[]"},
		{"functions delete demo f", "deleted function f"}, {"functions show demo f", "!no function"}, {"functions list demo --json", "[]"},
	})
	m.stop(t)
}
