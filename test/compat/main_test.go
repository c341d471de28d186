//go:build compat

// Package compat checks that the working tree keeps the promises of earlier releases.
// Each test compares against the real code, behavior or data of a released commit.
// Run the tests with .ci/compat; docs/compatibility.md describes them.
package compat

import (
	"bytes"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/directory"
)

const module = "github.com/starling-im/starling"

// A build is a source tree and the edge-node binary built from it.
type build struct {
	source string
	binary string
}

// A release is a line of releases.txt.
type release struct {
	name, commit string
	level        int // the highest feature level that it supports
	build        func(*testing.T) build
}

var (
	//go:embed releases.txt
	releaseList string
	releases    = parseReleases(releaseList)
	// baseline is the last release.
	baseline = releases[0]

	current  = buildOnce(buildWorkingTree)
	released = baseline.build
)

func parseReleases(list string) (parsed []release) {
	for line := range strings.Lines(list) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var r release
		if _, err := fmt.Sscan(line, &r.name, &r.commit, &r.level); err != nil {
			panic(fmt.Sprintf("releases.txt: %q: %v", line, err))
		}
		r.build = buildOnce(func() (b build, err error) {
			if b.source, err = r.artifact("source"); err == nil {
				b.binary, err = r.artifact("edge-node")
			}
			return b, err
		})
		parsed = append(parsed, r)
	}
	return parsed
}

// mayBuild reports whether this run builds r, which takes minutes. If not, it logs what is left out.
func (r release) mayBuild(t *testing.T) bool {
	if r.name == baseline.name || os.Getenv("STARLING_ALL_RELEASES") != "" {
		return true
	}
	t.Logf("left out: %s with the binary of %s (needs .ci/run --full)", t.Name(), r.name)
	return false
}

// forReleases runs a parallel subtest for each release that supports a feature level and may be built.
func forReleases(t *testing.T, level directory.Level, test func(*testing.T, release)) {
	t.Parallel()
	for _, r := range releases {
		if r.level >= int(level) && r.mayBuild(t) {
			t.Run(r.name, func(t *testing.T) {
				t.Parallel()
				test(t, r)
			})
		}
	}
}

// artifact returns the path of a cached build product of r. artifact.sh lists the kinds.
func (r release) artifact(kind string) (string, error) {
	out, err := output(exec.Command("./artifact.sh", kind, r.commit))
	return strings.TrimSpace(out), err
}

// buildOnce returns a function that builds on first use and fails its test if the build failed.
func buildOnce(f func() (build, error)) func(*testing.T) build {
	once := sync.OnceValues(f)
	return func(t *testing.T) build {
		t.Helper()
		b, err := once()
		must(t, err)
		return b
	}
}

// buildWorkingTree builds the binary, unless STARLING_BIN has the absolute path of one.
func buildWorkingTree() (build, error) {
	root, err := filepath.Abs(filepath.Join("..", ".."))
	b := build{source: root, binary: os.Getenv("STARLING_BIN")}
	if err == nil && b.binary == "" {
		b.binary = filepath.Join(root, "bin", "compat", "edge-node")
		_, err = output(command(root, "go", "build", "-buildvcs=true", "-o", b.binary, "./cmd/edge-node"))
	}
	return b, err
}

// command prepares a program to run in dir.
func command(dir, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = dir, environ()
	return cmd
}

// environ is the environment without the developer's Starling settings and working directory.
func environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "STARLING_") || strings.HasPrefix(v, "PWD=")
	})
}

// output runs cmd and returns its standard output. An error includes its standard error.
func output(cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, &stderr)
	}
	return stdout.String(), nil
}

// run runs a program in dir, requires it to succeed and returns its standard output.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	out, err := output(command(dir, program, args...))
	if err != nil {
		t.Fatalf("%v%s", err, out)
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	must(t, err)
	return string(b)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// A surface maps each name that users can depend on to its properties, such as type and default.
type surface map[string]string

// breaks lists the entries of old that now lacks or has changed. Additions are compatible.
func breaks(old, now surface) []string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if is, ok := now[name]; !ok {
			found = append(found, name+": removed")
		} else if is != old[name] {
			found = append(found, fmt.Sprintf("%s: changed from %q to %q", name, old[name], is))
		}
	}
	return found
}

//go:embed testdata/intended.txt
var intendedBreaks string

func isIntended(change string) bool {
	return slices.Contains(strings.Split(intendedBreaks, "\n"), change)
}

// requireKept fails t for every break that testdata/intended.txt does not list. It also fails if old has fewer
// than atLeast entries, because an extractor that finds nothing would accept everything.
func requireKept(t *testing.T, old, now surface, atLeast int) {
	t.Helper()
	if len(old) < atLeast {
		t.Fatalf("found %d entries in the released build, want at least %d", len(old), atLeast)
	}
	for _, b := range breaks(old, now) {
		if !isIntended(b) {
			t.Error(b)
		}
	}
	t.Logf("%d released entries, %d now", len(old), len(now))
}

func TestBreaks(t *testing.T) {
	old := surface{"kept": "int", "gone": "", "retyped": "int"}
	now := surface{"kept": "int", "retyped": "string", "added": ""}
	want := []string{"gone: removed", `retyped: changed from "int" to "string"`}
	if got := breaks(old, now); !slices.Equal(got, want) {
		t.Errorf("breaks = %q, want %q", got, want)
	}
}
