//go:build e2e && unix

package docs_test

import "testing"

func streamMessages(t *testing.T, page *document) {
	_, _, run := installed(t, page, 3)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	send := run("send")
	send.end(t)
	send.wait(t, "alice: one two three")
	http := run("http")
	http.end(t)
	for _, want := range []string{"event: delta", "event: end", "STREAM_STATE_DONE"} {
		http.wait(t, want)
	}
	mesh.interrupt(t)
}
