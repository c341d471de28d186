//go:build e2e

package sandbox

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

func buildGo(t testing.TB, pkg string) []byte {
	file := filepath.Join(t.TempDir(), "guest.wasm")
	cmd := exec.Command("go", "build", "-buildmode=c-shared", "-buildvcs=false", "-o", file, pkg)
	cmd.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=", "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	code, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func TestGoExample(t *testing.T) {
	p := localPool(t) // beside other tests, a worker's low priority could make its build time out
	kind, code, info, err := p.Build(t.Context(), "a", "counter.wasm", buildGo(t, "../../examples/gofunction"))
	if err != nil || kind != Wasm || !slices.Equal(info.Exports, []string{"beforeSend", "onMessage"}) {
		t.Fatalf("got %q, %+v, %v", kind, info, err)
	}
	c := rewriteCall(0)
	c.Module = module(kind, code)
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

func TestGoStandardLibrary(t *testing.T) {
	p := localPool(t) // this process has files and an environment
	c := callOf(module(Wasm, buildGo(t, "./testdata/probe")))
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
	c.Module = module(Wasm, buildGo(b, "../../examples/gofunction"))
	mustCall(b, p, c, rewritten)
	measure(b, p, func() Call { return c })
}
