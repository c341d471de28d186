//go:build e2e

package sandbox

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// buildGo builds the Go example with the handler of testdata/probe.go added.
// One module serves all tests, because building and compiling it take most of their time.
func buildGo(t testing.TB) Module {
	const pkg = "../../../../examples/gofunction"
	dir := t.TempDir()
	file, overlay := filepath.Join(dir, "guest.wasm"), filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(overlay, []byte(`{"Replace":{"`+pkg+`/probe.go":"testdata/probe.go"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "build", "-buildmode=c-shared", "-buildvcs=false", "-overlay", overlay, "-o", file, pkg)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	code, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return module(Wasm, code)
}

func TestGoGuest(t *testing.T) {
	p, m := localPool(t), buildGo(t) // this process has files and an environment
	t.Run("example", func(t *testing.T) { testGoExample(t, p, m) })
	t.Run("standard library", func(t *testing.T) { testGoStandardLibrary(t, p, m) })
}

func testGoExample(t *testing.T, p *Pool, m Module) {
	var info Info
	r, err := p.Call(t.Context(), Call{App: "a", Module: m, Export: "describe"}) // Build would compile it again
	if err != nil || json.Unmarshal(r.Output, &info) != nil ||
		!slices.Equal(slices.Sorted(slices.Values(info.Exports)), []string{"beforeSend", "onCall", "onMessage"}) {
		t.Fatalf("got %s, %v", r.Output, err)
	}
	c := rewriteCall(0)
	c.Module = m
	mustCall(t, p, c, rewritten)

	var calls []string
	c.Export, c.Input = "onMessage", []byte(`{"content":"/count"}`)
	c.Host = func(_ context.Context, op string, args []byte) ([]byte, error) {
		calls = append(calls, op+string(args))
		return []byte(`{"value":41}`), nil
	}
	mustCall(t, p, c, "null")
	if want := []string{`state.get{"key":"count"}`, `state.set{"key":"count","value":42}`, `send{"content":"count 42"}`}; !slices.Equal(calls, want) {
		t.Errorf("the host got %q", calls)
	}
	c.Host = nil
	_, err = p.Call(t.Context(), c)
	wantError(t, err, Exception, "state.get is not available here")
}

func testGoStandardLibrary(t *testing.T, p *Pool, m Module) {
	c := callOf(m)
	c.Steps = 10_000_000
	for what, want := range map[string]string{"environment": "0", "library": "true", "garbage": "5000"} {
		c.Input = []byte(`"` + what + `"`)
		mustCall(t, p, c, want)
	}
	for what, want := range map[string]Error{
		"file":     {Kind: Exception, Message: "Bad file number"},
		"sleep":    {Kind: OutOfSteps},
		"recurse":  {Kind: StackOverflow},
		"allocate": {Kind: OutOfMemory},
		"other":    {Kind: Exception, Message: "panic: unknown probe"},
	} {
		c.Input = []byte(`"` + what + `"`)
		_, err := p.Call(t.Context(), c)
		wantError(t, err, want.Kind, want.Message)
	}
}

func BenchmarkWarmGoCall(b *testing.B) {
	p := start(b, New(childConfig(b)))
	c := rewriteCall(0)
	c.Module = buildGo(b)
	mustCall(b, p, c, rewritten)
	measure(b, p, func() Call { return c })
}
