//go:build e2e && unix

package docs_test

import "testing"

// callMCP sends a message through /mcp as the page says.
func callMCP(t *testing.T, page *document) {
	_, _, run := installed(t, page, 6)
	cluster := run("cluster")
	cluster.wait(t, "chat lobby")
	send := run("send")
	send.end(t)
	send.wait(t, `"structuredContent":{`)
	cluster.interrupt(t)
}
