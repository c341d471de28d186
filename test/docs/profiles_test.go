//go:build e2e && unix

package docs_test

import "testing"

func setProfiles(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	for _, step := range [][]string{
		{"set", "王小明", "Ann Smith", "sales"},
		{"claims", "Bob Jones"},
		{"list", "bob\tBob Jones", "ann\tAnn Smith", `"name":"王小明"`},
		{"settings", "backend"},
		{"import", "imported: 1 profile change", "imported: 1 profile change"},
	} {
		command := run(step[0])
		command.end(t)
		for _, want := range step[1:] {
			command.wait(t, want)
		}
	}
	mesh.interrupt(t)
}
