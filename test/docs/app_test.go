//go:build e2e && unix

package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// makeAnApp has a backend make an app in which two users talk.
func makeAnApp(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 3)
	period := startUsagePeriod(page, run)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	app := run("app")
	app.end(t)
	app.wait(t, `"secret":`)
	retryUntil(t, regexp.MustCompile("shop"), func() *terminal { return run("reserve") }) // once the feature level has risen
	room := run("room")
	room.end(t)
	room.wait(t, `{"seq":"3"`)
	bob := run("bob")
	bob.wait(t, "alice: Where is my parcel?")
	bob.say(t, "It is on its way")
	bob.wait(t, "It is on its way")
	alice := run("alice")
	alice.end(t)
	alice.wait(t, "It is on its way")
	bob.wait(t, "Never mind, it is here!")
	bob.leave(t)
	quota := run("quota")
	quota.end(t)
	quota.wait(t, "shop   10000         500")
	period.await(t, "usage", `"app":"shop"`)
	mesh.interrupt(t)
}

// makeCalls makes the calls that a backend can copy, in the order of the page.
func makeCalls(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 3)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	run("tokens").end(t)
	for _, call := range []struct{ name, answer string }{
		{"create", `{"seq":"1"`}, {"add", `{"seq":"2"`}, {"mute", `{"seq":"3"`}, {"ban", `{"seq":"4"`},
		{"user", `{"seq":"5"`}, {"app", `{"seq":"6"`}, {"list", "It comes tomorrow."}, {"edit", `{"seq":"7"`}, {"recall", `{"seq":"8"`},
		{"erase", "{"}, {"usage", "{"}, // nodes count once a second
	} {
		x := run(call.name)
		x.end(t)
		x.wait(t, call.answer)
	}
	mesh.interrupt(t)
}
