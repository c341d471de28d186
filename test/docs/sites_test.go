//go:build e2e && unix

package docs_test

import (
	"regexp"
	"strings"
	"testing"
)

// addASite follows sites.md from a new site to its recovery.
func addASite(t *testing.T, page *document) {
	dir, ports, run := installed(t, page, 2)
	run("setup").end(t)
	cloud := run("cloud")
	token := regexp.MustCompile(`sjt1\S+`)
	var add *terminal
	retryUntil(t, token, func() *terminal { add = run("add"); return add })
	box := startIn(t, dir, strings.Replace(ports.Replace(page.command(t, "join", 0)), "TOKEN", token.FindString(add.text()), 1))
	box.wait(t, "Trust the local CA")
	retryUntil(t, regexp.MustCompile(`(?s)/chat/works/.*#invite=.*#invite=`), func() *terminal { return run("links") })
	run("confine").end(t)
	run("rule").end(t)
	retryUntil(t, regexp.MustCompile(`(?s)online.*ready for a cut +yes.*without a copy +group 3\n`), func() *terminal { return run("show") })
	box.interrupt(t)
	stolen := run("stolen")
	stolen.end(t)
	stolen.wait(t, "edge-node --data fra-1 secret rotate")
	recovered := run("recover")
	recovered.end(t)
	recovered.wait(t, "group 2: recovered")
	recovered.wait(t, "group 3: there was no copy")
	cloud.interrupt(t)
}
