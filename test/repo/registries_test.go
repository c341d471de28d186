package repo_test

import (
	"os/exec"
	"strings"
	"testing"
)

// CI reaches only Maven Central, and Google's repository would bring Android's SDK with its own license terms.
func TestMavenBuildsNameNoRepository(t *testing.T) {
	out, err := exec.Command("git", "ls-files", "*pom.xml").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("listing the poms: %q, %v", out, err)
	}
	for pom := range strings.FieldsSeq(string(out)) {
		if text := readText(t, pom); containsAny([]byte(text), "<repository>", "<pluginRepository>") {
			t.Errorf("%s names a repository: use only artifacts from Maven Central", pom)
		}
	}
}
