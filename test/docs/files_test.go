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
	attach := run("attach")
	attach.end(t)
	attach.wait(t, "alice: read these first [file plan.txt, 14 bytes, ")
	attach.wait(t, "[file route.txt, 17 bytes, ")
	unused := run("unused")
	unused.end(t)
	unused.wait(t, "deleted 0 files")
	mesh.interrupt(t)
}
