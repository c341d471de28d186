//go:build e2e && unix

package docs_test

import "testing"

// showTheMesh looks for the link to the page of a mesh, and asks a node for what that shows.
func showTheMesh(t *testing.T, page *document) {
	_, _, run := installed(t, page, 3)
	mesh := run("dev")
	mesh.wait(t, "/mesh.html#token=")
	call := run("call")
	call.end(t)
	call.wait(t, `"leader":"sin-1"`)
	mesh.interrupt(t)
}
