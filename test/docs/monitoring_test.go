//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
	"time"
)

// watchAMesh kills a node, and sees that another one says so.
func watchAMesh(t *testing.T, page *document) {
	_, _, run := installed(t, page, 3)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	members := run("members")
	members.end(t)
	members.wait(t, `starling_members{state="alive"} 3`)
	start(t, strings.Replace(page.command(t, "kill", 0), "PID", mesh.pid(t, "iad-1"), 1)).end(t)
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		members = run("members")
		members.end(t)
		if strings.Contains(members.text(), `starling_members{state="failed"} 1`) {
			break
		}
		if time.Now().After(late) {
			t.Fatalf("nobody misses the node: %s", members.text())
		}
	}
	mesh.interrupt(t)
}
