//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
)

// makeRooms has people in a group change what they said.
func makeRooms(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	group := run("group")
	group.end(t)
	group.wait(t, "title = The team")
	group.wait(t, "moderator")
	messages := run("messages")
	messages.end(t)
	for _, want := range []string{"alice: hello all (edited) 👍 1 (1 in its thread)", "(gone)", "bob: what is it about?"} {
		messages.wait(t, want)
	}
	if strings.Contains(messages.text(), "alice: a secret") {
		t.Errorf("what was taken back is there:\n%s", messages.text())
	}
	inbox := run("inbox")
	inbox.end(t)
	inbox.wait(t, "just for you")
	inbox.wait(t, "pinned")
	out := run("out")
	out.end(t)
	out.wait(t, "1 member")
	over := run("over")
	over.end(t)
	if strings.Contains(over.text(), "team") {
		t.Errorf("the room is still there:\n%s", over.text())
	}
	mesh.interrupt(t)
}
