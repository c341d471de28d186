//go:build e2e && unix

package docs_test

import "testing"

// measureSize measures what the mesh of the page takes.
func measureSize(t *testing.T, page *document) {
	_, _, run := installed(t, page, 3)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	bench := run("bench")
	bench.end(t)
	bench.wait(t, "P99")
	mesh.interrupt(t)
}

// harden does what the page says of apps and keys.
func harden(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	show := run("show")
	show.end(t)
	show.wait(t, "demo")
	run("close").end(t)
	keys := run("keys")
	keys.end(t)
	keys.wait(t, "read")
	run("rotate").end(t)
	mesh.interrupt(t)
}

// operate looks at the mesh of the page, and takes nodes out of it.
func operate(t *testing.T, page *document) {
	_, _, run := installed(t, page, 5)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	look := run("look")
	look.end(t)
	look.wait(t, "fra-5")
	for _, name := range []string{"drain", "leave", "revoke"} {
		run(name).end(t)
	}
	bundle := run("bundle")
	bundle.end(t)
	bundle.wait(t, "starling-debug-")
	mesh.interrupt(t)
}
