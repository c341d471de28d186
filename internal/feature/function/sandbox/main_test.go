package sandbox

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	w "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

// sharedCache spares each worker of the tests from compiling the engine.
var sharedCache string

// TestMain lets the test binary be its own worker.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "worker" {
		fmt.Fprintln(os.Stderr, ServeWorker(os.Stdin, os.Stdout))
		os.Exit(1)
	}
	var err error
	if sharedCache, err = os.MkdirTemp("", "sandbox"); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(status int) {
		_ = os.RemoveAll(sharedCache)
		os.Exit(status)
	}))
}

// start runs a pool until the test ends.
func start(t testing.TB, p *Pool) *Pool {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	return p
}

func localPool(t testing.TB) *Pool { return start(t, New(Config{CacheDir: sharedCache})) }

func childConfig(t testing.TB) Config {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return Config{Command: []string{self, "worker"}, CacheDir: sharedCache}
}

func module(kind Kind, code []byte) Module {
	return Module{kind, fmt.Sprintf("%x", sha256.Sum256(code)), func() ([]byte, error) { return code, nil }}
}

// script returns a function whose onCall has this body. It can use the global n.
func script(body string) Module {
	return module(JavaScript, []byte("let n = 0\nexport async function onCall(input, ctx) {"+body+"}"))
}

// The functions of a module from reactor.
const (
	fnRead = iota
	fnHost
	fnResult
	fnFail
	fnWrite
	fnOpen
	fnEnvironSizes
	fnRandom
	fnExit
	fnEntry
	fnHelper // takes an i32
)

// reactor returns a WASI guest that runs the same code for every handler.
func reactor(data, code, helper string) w.Module {
	const wasi = "wasi_snapshot_preview1"
	i := func(n int) string { return strings.Repeat(w.I32, n) }
	return w.Module{Data: data, Funcs: []w.Func{
		{From: "starling_v1", Name: "read", Params: i(1)},
		{From: "starling_v1", Name: "host", Params: i(4), Results: w.I32},
		{From: "starling_v1", Name: "result", Params: i(2)},
		{From: "starling_v1", Name: "fail", Params: i(2)},
		{From: wasi, Name: "fd_write", Params: i(4), Results: w.I32},
		{From: wasi, Name: "path_open", Params: i(5) + w.I64 + w.I64 + i(2), Results: w.I32},
		{From: wasi, Name: "environ_sizes_get", Params: i(2), Results: w.I32},
		{From: wasi, Name: "random_get", Params: i(2), Results: w.I32},
		{From: wasi, Name: "proc_exit", Params: i(1)},
		{Name: "starling_v1", Params: i(3), Code: code},
		{Params: i(1), Code: helper},
	}}
}

func wasm(data, code string) Module { return module(Wasm, reactor(data, code, "").Bytes()) }

// invoke calls a function with constant arguments.
func invoke(function int, args ...int32) (code string) {
	for _, arg := range args {
		code += w.Const(arg)
	}
	return code + w.Call(function)
}

func callOf(m Module) Call { return Call{App: "a", Function: "f", Module: m, Export: "onCall"} }

func mustCall(t testing.TB, p *Pool, c Call, want string) Result {
	t.Helper()
	r, err := p.Call(t.Context(), c)
	if err != nil || string(r.Output) != want {
		t.Fatalf("got %s and error %v, want %s", r.Output, err, want)
	}
	return r
}

func wantError(t testing.TB, err error, kind ErrorKind, text string) {
	t.Helper()
	if KindOf(err) != kind || !strings.Contains(err.Error(), text) {
		t.Errorf("got error %q of kind %q, want %q of kind %q", fmt.Sprint(err), KindOf(err), text, kind)
	}
}
