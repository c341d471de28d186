//go:build e2e && unix

package docs_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// letBrowsersIn asks a mesh for development how pages come in, gives a node a web certificate, and
// replaces it.
func letBrowsersIn(t *testing.T, page *document) {
	dir, _, run := installed(t, page, 3)
	mesh := run("dev")
	mesh.wait(t, "chat lobby")
	how := run("bootstrap")
	how.end(t)
	how.wait(t, `"certificate_hashes":["`)
	mesh.interrupt(t)
	lan := run("lan")
	lan.wait(t, "unencrypted HTTP")
	links := regexp.MustCompile(`(?m)^  (http://\S+/)\?room`).FindAllStringSubmatch(lan.text(), -1)
	answer, err := http.Get(links[len(links)-1][1])
	if err != nil || answer.StatusCode != http.StatusOK || strings.Contains(answer.Request.URL.Host, "127.0.0.1") {
		t.Errorf("%q: %v, %v", links, answer, err)
	}
	lan.interrupt(t)
	for _, name := range []string{"authority", "sign", "init"} {
		run(name).end(t)
	}
	node := run("node")
	node.wait(t, "member alive")
	healthy(t, func() *terminal { return run("ask") })
	run("sign").end(t)
	node.wait(t, "reloaded the web certificate")
	healthy(t, func() *terminal { return run("ask") })
	run("origins").end(t)
	retryUntil(t, regexp.MustCompile(`https://app\.example\.org`), func() *terminal { return startIn(t, dir, "edge-node apps show --json --data box") })
	node.interrupt(t)
}
