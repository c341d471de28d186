//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
)

// makeRooms creates, moderates and deletes a group, and blocks a user.
func makeRooms(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	group := run("group")
	group.end(t)
	group.wait(t, "title = The team")
	group.wait(t, "moderator")
	hide := run("hide")
	hide.end(t)
	hide.wait(t, "Welcome, Frank")
	if strings.Contains(hide.text(), "Staff only") {
		t.Errorf("the new member reads the earlier message:\n%s", hide.text())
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

// sendMessages sends and changes messages while a user is subscribed.
func sendMessages(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	bob := run("subscribe")
	run("send").end(t)
	run("change").end(t)
	history := run("history")
	history.end(t)
	for _, want := range []string{"alice: hello all (edited) 👍 1 (1 in thread)", "(deleted)", "bob: what is it about?"} {
		history.wait(t, want)
	}
	if strings.Contains(history.text(), "alice: a secret") {
		t.Errorf("the history shows a deleted message:\n%s", history.text())
	}
	metadata := run("metadata")
	metadata.end(t)
	metadata.wait(t, `"detail":{"metadata":{"order":42}}`)
	metadata.wait(t, `{"nickname":"Ally"}`)
	forward := run("forward")
	forward.end(t)
	forward.wait(t, "bob (forwarded from alice): hello all")
	bob.say(t, "subscribed") // the subscription is active once bob receives his own message
	bob.wait(t, "subscribed")
	run("send").end(t)
	bob.wait(t, "alice: helo all")
	bob.leave(t)
	mesh.interrupt(t)
}
