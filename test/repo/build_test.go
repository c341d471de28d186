package repo_test

import (
	"bytes"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

// These tests keep the build short and the binary small: see "Build time" in ARCHITECTURE.md.

// goListWords returns the words that go list prints.
func goListWords(t *testing.T, args ...string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return strings.Fields(string(out))
}

func TestNodeAvoidsCostlyImports(t *testing.T) {
	imports := goListWords(t, "-deps", "-f", `{{if and .Module .Module.Main}}{{join .Imports " "}}{{end}}`, "./cmd/edge-node")
	for costly, instead := range map[string]string{
		path.Join(module, "api/v1"): "internal/gateway/apiv1",
		"text/template":             "fmt",
		"html/template":             "a static page",
	} {
		if slices.Contains(imports, costly) {
			t.Errorf("a package of edge-node imports %s: use %s", costly, instead)
		}
	}
}

func TestQUICIsNotCompiledAgain(t *testing.T) {
	// The symbol of a method of a generic type that quic.Conn reaches.
	const instance = "github.com/quic-go/quic-go.(*outgoingStreamsMap["
	for dir, want := range map[string]bool{
		"./mesh":                          true,  // shows that the symbol still exists
		"./internal/core/appstore":        false, // reaches the router and most of the core
		"./internal/feature/retention":    false, // reaches several features
		"./cmd/edge-node/internal/ssocmd": false, // uses a client.Client
	} {
		object, err := os.ReadFile(strings.Join(goListWords(t, "-export", "-f", "{{.Export}}", dir), " "))
		if err != nil {
			t.Fatal(err)
		}
		if got := bytes.Contains(object, []byte(instance)); got != want {
			t.Errorf("%s compiles the generic types of quic-go: %t, want %t", dir, got, want)
		}
	}
}
