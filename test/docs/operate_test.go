//go:build e2e && unix

package docs_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
)

// measureSize measures what the mesh of the page takes.
func measureSize(t *testing.T, page *document) {
	_, _, run := installed(t, page, 3)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	bench := run("bench")
	bench.end(t)
	bench.wait(t, "P99")
	run("hello").end(t)
	hot := run("hot")
	hot.end(t)
	hot.wait(t, "Their old copies are purged")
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
	run("drain").end(t)
	awaitOutput(t, `fra-2@\d`, func() *terminal { return run("look") }) // dev restarts it
	for _, name := range []string{"leave", "revoke"} {
		run(name).end(t)
	}
	mesh.interrupt(t)
}

// upgrade holds the feature level, and checks that it rises once the limit is removed.
func upgrade(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	run("init").end(t)
	node := run("held")
	node.wait(t, "member alive")
	awaitOutput(t, `(?s)Feature level 7\..*fra-1 +7 +yes`, func() *terminal { return run("level") })
	run("drain").end(t)
	node.end(t)
	node = run("released")
	node.wait(t, "member alive")
	awaitOutput(t, fmt.Sprintf(`(?s)Feature level %d\..*fra-1 +%[1]d +no`, directory.MaxLevel), func() *terminal { return run("level") })
	node.interrupt(t)
}

// awaitOutput repeats a command until its output matches pattern.
func awaitOutput(t *testing.T, pattern string, run func() *terminal) {
	t.Helper()
	expected := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(patience); ; time.Sleep(again) {
		x := run()
		<-x.ended
		if expected.MatchString(x.text()) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s\ndid not print %s:\n%s", x.line, pattern, x.text())
		}
	}
}

// troubleshoot runs the diagnostic commands, and collects a bundle while a node is down.
func troubleshoot(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	trace := run("trace")
	trace.end(t)
	trace.wait(t, "delivered to 3 of 3 clients")
	rtt := run("rtt")
	rtt.end(t)
	rtt.wait(t, "sin-1")
	path := run("path")
	path.end(t)
	path.wait(t, "the node has its own replica")
	start(t, "kill -9 "+mesh.pid(t, "iad-1")).end(t)
	bundle := run("bundle")
	bundle.end(t)
	bundle.wait(t, "metrics/iad-1.txt: skipped")
	bundle.wait(t, "starling-debug-")
	mesh.interrupt(t)
}
