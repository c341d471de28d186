//go:build e2e && unix

package docs_test

import (
	"regexp"
	"testing"
	"time"
)

// followThreads runs the guide to threads.
func followThreads(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	run("reply").end(t)
	unread := regexp.MustCompile(`plans +1 +1 +alice: can we ship today\? +bob: not yet`)
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		list := run("list")
		if list.end(t); unread.MatchString(list.text()) {
			break
		}
		if time.Now().After(late) {
			t.Fatalf("the list has no unread thread: %s", list.text())
		}
	}
	run("change").end(t)
	mesh.interrupt(t)
}
