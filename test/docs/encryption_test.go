//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
)

// encrypt has an app get a key, and another one.
func encrypt(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	run("key").end(t)
	node := run("node")
	node.wait(t, "member alive")
	const said = "the plan is to leave at dawn"
	say := run("say")
	say.end(t)
	say.wait(t, said)
	say.wait(t, "it is on no disk")
	rotate := run("rotate")
	rotate.end(t)
	rotate.wait(t, "older keys are no longer needed")
	if strings.Contains(rotate.text(), "re-encrypted 0 events") {
		t.Errorf("the new key is for nothing:\n%s", rotate.text())
	}
	retire := run("retire")
	retire.end(t)
	retire.wait(t, "re-encrypted 0 events")
	retire.wait(t, said)
	node.interrupt(t)
}
