package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	w "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

func TestCallWithHostCalls(t *testing.T) {
	p := localPool(t)
	var seen []string
	c := callOf(script(`
		const failed = await ctx.send('hi').catch(e => e.message)
		return [input.x, ctx.room, await ctx.state.get('k'), failed]`))
	c.Input, c.Context = []byte(`{"x":1}`), []byte(`{"room":"r"}`)
	c.Host = func(_ context.Context, op string, args []byte) ([]byte, error) {
		if seen = append(seen, op+string(args)); op == "send" {
			return nil, errors.New("not now")
		}
		return []byte(`{"value":7}`), nil
	}
	r := mustCall(t, p, c, `[1,"r",7,"not now"]`)
	if want := []string{`send{"content":"hi"}`, `state.get{"key":"k"}`}; !slices.Equal(seen, want) || !r.Ran || r.Steps == 0 || r.MemoryByteMillis == 0 {
		t.Errorf("host calls %q, usage %+v", seen, r)
	}
	c.Function = "another instance"
	if again := mustCall(t, p, c, string(r.Output)); again.Steps != r.Steps {
		t.Errorf("the same call took %d steps, then %d", r.Steps, again.Steps)
	}
}

func TestWASIInterface(t *testing.T) {
	p := localPool(t)
	echo := callOf(wasm("", invoke(fnRead, 0)+w.Get(0)+w.Get(1)+w.Call(fnResult)))
	echo.Input, echo.Context = []byte(`[1]`), []byte(`{}`)
	mustCall(t, p, echo, `[1]`)
	echo.Input = []byte(`[`)
	_, err := p.Call(t.Context(), echo)
	wantError(t, err, Exception, "is not JSON")

	// It returns the result of a host call, or fails with its error.
	relay := callOf(wasm("op{}", invoke(fnHost, 0, 2, 2, 2)+w.Set(0)+invoke(fnRead, 8)+w.Get(0)+w.Const(0)+"\x48"+w.If+
		w.Const(8)+w.Const(-1)+w.Get(0)+w.Sub+w.Call(fnFail)+w.Else+w.Const(8)+w.Get(0)+w.Call(fnResult)+w.End))
	if _, err = p.Call(t.Context(), relay); KindOf(err) != Exception || err.Error() != "op is not available here" {
		t.Errorf("got %v", err)
	}
	relay.Host = func(_ context.Context, op string, args []byte) ([]byte, error) {
		return fmt.Appendf(nil, `["%s",%s]`, op, args), nil
	}
	mustCall(t, p, relay, `["op",{}]`)

	var logs []string
	printer := callOf(wasm("\x08\x00\x00\x00\x03\x00\x00\x00a\nb", invoke(fnWrite, 2, 0, 1, 16)+w.Drop))
	printer.Host = func(_ context.Context, op string, args []byte) ([]byte, error) {
		logs = append(logs, op+string(args))
		return nil, nil
	}
	mustCall(t, p, printer, "")
	if want := []string{`log{"level":"error","text":"a"}`, `log{"level":"error","text":"b"}`}; !slices.Equal(logs, want) {
		t.Errorf("logged %q", logs)
	}
}

func TestClockAndRandomnessAreReal(t *testing.T) {
	p := localPool(t)
	c := callOf(script(`return Math.abs(Date.now() - input) < 60000`))
	c.Input = fmt.Append(nil, time.Now().UnixMilli())
	mustCall(t, p, c, "true")
	seen := map[string]bool{}
	for i := range 3 {
		c := callOf(script(`return crypto.randomUUID()`))
		c.Function = fmt.Sprint(i)
		r, err := p.Call(t.Context(), c)
		if err != nil || seen[string(r.Output)] {
			t.Errorf("got %s again, or error %v", r.Output, err)
		}
		seen[string(r.Output)] = true
	}
}

func TestBuild(t *testing.T) {
	p := localPool(t)
	kind, code, info, err := p.Build(t.Context(), "a", "f.ts", []byte("export const tool = {a: 1}\nexport function onCall(x: number) {\n  throw new Error('no')\n}"))
	if err != nil || kind != JavaScript || !slices.Equal(info.Exports, []string{"onCall"}) || string(info.Tool) != `{"a":1}` || info.Schedule != nil {
		t.Fatalf("got %q, %+v, %v", kind, info, err)
	}
	_, err = p.Call(t.Context(), callOf(module(kind, code)))
	wantError(t, err, Exception, "f.ts:3:")

	const description = `{"exports":["onTool","onCall"]}`
	valid := reactor(description, invoke(fnResult, 0, int32(len(description))), "").Bytes()
	kind, code, info, err = p.Build(t.Context(), "a", "f", valid)
	if err != nil || kind != Wasm || !slices.Equal(code, valid) || !slices.Equal(info.Exports, []string{"onCall", "onTool"}) {
		t.Fatalf("got %q, %+v, %v", kind, info, err)
	}

	functions := func(f ...w.Func) string { return string(w.Module{Funcs: f}.Bytes()) }
	entry := w.Func{Name: "starling_v1", Params: w.I32 + w.I32 + w.I32}
	for _, c := range []struct{ file, source, want string }{
		{"f.js", "\nlet = = 1", "f.js:2:"},
		{"f.js", strings.Repeat(" ", MaxModuleBytes+1), "the limit is 8388608"},
		{"f.wasm", "text", "WebAssembly header"},
		{"f.wasm", string(valid[:50]), "unexpected end"},
		{"f.wasm", functions(), "does not export the function starling_v1"},
		{"f.wasm", functions(w.Func{Name: "_start"}), "-buildmode=c-shared"},
		{"f.wasm", functions(w.Func{Name: "starling_v1"}), "must have 3 parameters"},
		{"f.wasm", functions(w.Func{From: "env", Name: "host_call"}, entry), `imports "env.host_call"`},
		{"f.wasm", functions(w.Func{From: "starling_v1", Name: "read"}, entry), "signature mismatch"},
		{"f.wasm", functions(entry), `"describe" must return`},
	} {
		_, _, _, err := p.Build(t.Context(), "a", c.file, []byte(c.source))
		wantError(t, err, Invalid, c.want)
	}
	_ = fs.WalkDir(os.DirFS(sharedCache), ".", func(name string, d fs.DirEntry, _ error) error {
		if info, _ := d.Info(); !d.IsDir() && info.Size() < 1<<20 {
			t.Errorf("the cache holds %s, which is too small to be the engine", name)
		}
		return nil
	})
}

func TestInstancesAreSeparateAndExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := localPool(t)
		counter := script(`if (input) throw 1; return ++n`)
		loads, load := 0, counter.Load
		counter.Load = func() ([]byte, error) { loads++; return load() }
		call := func(app, function, want string) {
			t.Helper()
			mustCall(t, p, Call{App: app, Function: function, Module: counter, Export: "onCall"}, want)
		}
		if err := p.Warm(t.Context(), "a", "f", counter); err != nil {
			t.Fatal(err)
		}
		call("a", "f", "1")
		call("a", "g", "1")
		call("b", "f", "1")
		<-time.After(instanceIdle - time.Second)
		call("a", "f", "2")
		<-time.After(2 * time.Second)
		if s := p.current().cacheStats(); s.instances != 1 || s.programs != 2 || loads != 2 || p.counters.starts.Load() != 3 {
			t.Errorf("the worker has %+v after %d loads and %d starts", s, loads, p.counters.starts.Load())
		}
		call("a", "g", "1")
		<-time.After(programIdle + time.Second)
		if s := p.current().cacheStats(); s != (cacheStats{}) {
			t.Errorf("the worker keeps %+v", s)
		}
	})
}

func TestLoadFailuresAreNotKept(t *testing.T) {
	p := localPool(t)
	c := callOf(script(`return 1`))
	good := c.Module.Load
	c.Module.Load = func() ([]byte, error) { return nil, errors.New("no leader") }
	r, err := p.Call(t.Context(), c)
	if wantError(t, err, Unavailable, "no leader"); r.Ran {
		t.Error("the call counts as run")
	}
	c.Module.Load = good
	mustCall(t, p, c, "1")
}

// parked starts calls that wait in a host call until the test ends, and returns their errors.
func parked(t *testing.T, p *Pool, app string, m Module, n int) <-chan error {
	errs := make(chan error, n)
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	for range n {
		calls.Go(func() {
			_, err := p.Call(t.Context(), Call{App: app, Module: m, Export: "onCall", Host: func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
				<-ctx.Done()
				return nil, nil
			}})
			errs <- err
		})
	}
	synctest.Wait()
	return errs
}

// waiter takes this much memory, and then makes a host call.
func waiter(mebibytes int32) Module {
	return wasm("", w.Const(16*mebibytes-1)+w.MemoryGrow+w.Drop+invoke(fnHost, 0, 1, 0, 0)+w.Drop)
}

func TestQueuesAreBoundedPerApp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := localPool(t)
		if errs := parked(t, p, "a", waiter(1), maxAppCalls+maxWaitingCalls); len(errs) > 0 {
			t.Fatal(<-errs)
		}
		if got := p.current().cacheStats().instances; got != maxAppCalls { // so waiting guests hold no processor slot
			t.Errorf("%d guests wait for the host, want %d", got, maxAppCalls)
		}
		_, err := p.Call(t.Context(), callOf(waiter(1)))
		wantError(t, err, Busy, "1024 waiting")
		mustCall(t, p, Call{App: "b", Module: waiter(1)}, "")
	})
}

func TestMemoryIsSharedFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := localPool(t)
		counter := Call{App: "quiet", Module: script(`return ++n`), Export: "onCall"}
		mustCall(t, p, counter, "1")
		for i := range 2 * maxCacheBytes / MaxMemoryBytes {
			mustCall(t, p, Call{App: "a", Function: fmt.Sprint(i), Module: waiter(32)}, "")
		}
		if s := p.current().cacheStats(); s.bytes > maxCacheBytes || s.bytes < maxCacheBytes-2*MaxMemoryBytes {
			t.Errorf("the worker has %+v", s)
		}
		mustCall(t, p, counter, "2") // it was the least recently used, but its app is small

		const fit = maxAppBytes/MaxMemoryBytes - 1
		if errs := parked(t, p, "a", waiter(32), fit); len(errs) > 0 {
			t.Fatal(<-errs)
		}
		_, err := p.Call(t.Context(), callOf(waiter(32)))
		wantError(t, err, Busy, "memory")
		mustCall(t, p, Call{App: "b", Module: waiter(32)}, "")
	})
}

// TestEndlessGuestsDoNotBlockOthers would not end without time slices: the budgets last for years.
func TestEndlessGuestsDoNotBlockOthers(t *testing.T) {
	p := localPool(t)
	ctx, cancel := context.WithCancel(t.Context())
	var running, ended sync.WaitGroup
	defer ended.Wait()
	defer cancel()
	endless := wasm("", invoke(fnHost, 0, 1, 0, 0)+w.Drop+w.Forever(""))
	for i := range 2 * cpuSlots() {
		running.Add(1)
		ended.Go(func() {
			r, err := p.Call(ctx, Call{App: fmt.Sprint(i % 3), Module: endless, Steps: 1 << 60, Host: func(context.Context, string, []byte) ([]byte, error) {
				running.Done()
				return nil, nil
			}})
			if kind := KindOf(err); !r.Ran || kind != Timeout && kind != Unavailable { // the latter on an overloaded machine
				t.Errorf("got %+v, %v", r, err)
			}
		})
	}
	running.Wait()
	mustCall(t, p, Call{App: "quiet", Module: waiter(1)}, "")
	mustCall(t, p, Call{App: "0", Module: waiter(1)}, "")
}

func TestSlowCompilationsDoNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := localPool(t)
		mustCall(t, p, callOf(waiter(1)), "")
		compiles := p.current().local.compiles
		_ = compiles.acquire(t.Context(), "a") // as a long compilation does
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := p.Call(ctx, callOf(waiter(2)))
		wantError(t, err, Busy, "compiled")
		mustCall(t, p, callOf(waiter(1)), "")
		mustCall(t, p, Call{App: "b", Module: waiter(2)}, "")
		compiles.release("a")
		again := callOf(waiter(2))
		again.Module.Load = func() ([]byte, error) { return nil, errors.New("the first compilation was dropped") }
		mustCall(t, p, again, "")
	})
}

func TestDeadlineEndsAHostCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		c := callOf(waiter(1))
		c.Host = func(ctx context.Context, _ string, _ []byte) ([]byte, error) { <-ctx.Done(); return nil, nil }
		r, err := localPool(t).Call(ctx, c)
		if wantError(t, err, Timeout, "ran out of time"); !r.Ran || r.MemoryByteMillis != 2000<<20 {
			t.Errorf("the usage is %+v", r)
		}
	})
}
