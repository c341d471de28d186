//go:build e2e && unix

package docs_test

import "testing"

// blockUsers blocks and unblocks a user, and limits presence.
func blockUsers(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	block := run("block")
	block.end(t)
	block.wait(t, "blocked mallory")
	block.wait(t, "SINCE\nmallory ")
	for _, name := range []string{"message", "invite"} {
		refused := run(name)
		<-refused.ended
		refused.wait(t, "forbidden")
	}
	unblock := run("unblock")
	unblock.end(t)
	unblock.wait(t, "unblocked mallory")
	seen := run("seen")
	seen.end(t)
	seen.wait(t, "visible to users who share a room")
	mesh.interrupt(t)
}
