//go:build e2e && unix

package docs_test

import (
	"regexp"
	"testing"
)

// tryLocality follows locality.md.
func tryLocality(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	dev := run("dev")
	dev.wait(t, "chat lobby")
	alice := run("chat")
	retryUntil(t, regexp.MustCompile(`region iad: it follows its users`), func() *terminal {
		alice.say(t, "hello")
		return run("explain")
	})
	enable := run("enable")
	enable.end(t)
	enable.wait(t, "This is only a preview.")
	enable.wait(t, "Locality is on. Rooms can move to these regions: fra, iad.")
	alice.leave(t)
	dev.interrupt(t)
}
