//go:build e2e && unix

package docs_test

import "testing"

// sendFiles sends a file, and gets it elsewhere.
func sendFiles(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	send := run("send")
	send.end(t)
	send.wait(t, "leave at dawn")
	mesh.interrupt(t)
}
