//go:build e2e && unix

package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// deployFunctions runs the guide to functions.
func deployFunctions(t *testing.T, page *document) {
	dir, _, run := installed(t, page, 3)
	period := startUsagePeriod(page, run)
	save := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	step := func(name, want string) {
		shell := run(name)
		shell.end(t)
		shell.wait(t, want)
	}
	for name, text := range files(t, page) {
		save(name, text)
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	step("deploy", "deployed hello version 1")
	alice := run("chat")
	alice.say(t, "teh end")
	alice.wait(t, "the end")
	alice.say(t, "/count")
	alice.wait(t, "count 2")

	watch := run("watch")
	watch.wait(t, "deployed counter version 1")
	step("invoke", `{"count":0}`)
	save("counter.ts", "export const onCall = () => console.log('edited')")
	watch.wait(t, "deployed counter version 2")
	step("invoke", "null")
	watch.wait(t, "edited")
	watch.interrupt(t)

	step("break", "deployed hello version 2")
	shown := regexp.MustCompile(`(?s)hello v2 onMessage lobby: .*?\n.*?\n`).FindString(read(t, page.name))
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		logs := run("logs")
		if logs.end(t); regexp.MustCompile(`(?m)^hello +2 +onMessage +lobby`).MatchString(logs.text()) {
			logs.wait(t, shown)
			break
		}
		if time.Now().After(late) {
			t.Fatalf("no event was set aside:\n%s", logs.text())
		}
	}
	step("replay", "replayed 1 event")
	alice.wait(t, "count 3")
	alice.leave(t)

	secrets := run("secrets")
	secrets.end(t)
	if secrets.wait(t, "SECRET\nSHOP_KEY"); strings.Contains(secrets.text(), "-key") {
		t.Errorf("a secret is shown:\n%s", secrets.text())
	}
	step("receive", "posted")
	step("build", "wrote orders.bundle.js")
	period.await(t, "cost", "function_calls")
	step("delete", "deleted function hello")
	mesh.interrupt(t)
}
