package repo_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "copy the version from the file VERSION to the files that repeat it")

const (
	npmVersion    = `"name": "@starling-im/\w+",\s+"version": "([^"]+)"`
	npmDependency = `"node_modules/@starling-im/client": \{\s+"version": "([^"]+)"`
	mavenVersion  = `<artifactId>starling-client</artifactId>\s+<version>([^<]+)<`
)

// versionCopies has a pattern for each file that repeats VERSION. Its group is the version.
var versionCopies = map[string]string{
	"deploy/kubernetes/chart/Chart.yaml": `(?m)^(?:version|appVersion): "?([^"\s]+)`,
	"examples/bot/package-lock.json":     npmDependency,
	"examples/webapp/package-lock.json":  npmDependency,
	"sdk/dart/pubspec.yaml":              `(?m)^version: (\S+)`,
	"sdk/kotlin/README.md":               "starling-client:([^`]+)`",
	"sdk/kotlin/consumer/pom.xml":        mavenVersion,
	"sdk/kotlin/pom.xml":                 mavenVersion,
	"sdk/python/pyproject.toml":          `(?m)^version = "([^"]+)"`,
	"sdk/react/package-lock.json":        npmVersion,
	"sdk/react/package.json":             npmVersion,
	"sdk/typescript/package-lock.json":   npmVersion,
	"sdk/typescript/package.json":        npmVersion,
}

func TestVersionCopiesAgree(t *testing.T) {
	want := strings.TrimSpace(readText(t, "VERSION"))
	for file, pattern := range versionCopies {
		text := readText(t, file)
		found := regexp.MustCompile(pattern).FindAllStringSubmatchIndex(text, -1)
		if len(found) == 0 {
			t.Errorf("%s has no version that matches %s", file, pattern)
		}
		for _, at := range slices.Backward(found) {
			if got := text[at[2]:at[3]]; got != want && !*update {
				t.Errorf("%s has the version %s, but VERSION has %s: run this test with -update", file, got, want)
			}
			text = text[:at[2]] + want + text[at[3]:]
		}
		if *update {
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestVersionIsNotBehindChangelog(t *testing.T) {
	numbers := func(version string) []int {
		n := make([]int, 3)
		if _, err := fmt.Sscanf(version, "%d.%d.%d", &n[0], &n[1], &n[2]); err != nil {
			t.Fatalf("invalid version %q: %v", version, err)
		}
		return n
	}
	version := strings.TrimSpace(readText(t, "VERSION"))
	released := strings.TrimPrefix(regexp.MustCompile(`(?m)^## \d\S+`).FindString(readText(t, "CHANGELOG.md")), "## ")
	if slices.Compare(numbers(version), numbers(released)) < 0 {
		t.Errorf("VERSION has %s, but CHANGELOG.md has the release %s", version, released)
	}
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
