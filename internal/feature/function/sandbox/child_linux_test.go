//go:build e2e

package sandbox

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	w "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

func TestWorkerIsIsolated(t *testing.T) {
	t.Setenv("SECRET", "1")
	key, err := os.Create(filepath.Join(t.TempDir(), "node.key"))
	if err != nil {
		t.Fatal(err)
	}
	defer key.Close()
	p := start(t, New(childConfig(t)))
	if p.current() != nil {
		t.Error("the worker runs before its first use")
	}
	mustCall(t, p, callOf(script(`return 1`)), "1")
	proc := fmt.Sprintf("/proc/%d/", p.current().pid)
	if env, err := os.ReadFile(proc + "environ"); err != nil || len(env) > 0 {
		t.Errorf("the environment has %d bytes, error %v", len(env), err)
	}
	files, _ := filepath.Glob(proc + "fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); target == key.Name() {
			t.Errorf("the worker inherited %s", target)
		}
	}
	threads, _ := filepath.Glob(proc + "task/*/stat")
	for _, thread := range threads {
		var nice int
		stat, _ := os.ReadFile(thread)
		if _, _ = fmt.Sscan(strings.Fields(string(stat))[18], &nice); nice < workerNice {
			t.Errorf("%s has the priority %d", thread, nice)
		}
	}
	if len(files) < 3 || len(threads) < 2 {
		t.Errorf("found %d files and %d threads", len(files), len(threads))
	}
}

func TestWorkerIsReplaced(t *testing.T) {
	for signal, want := range map[syscall.Signal]string{syscall.SIGKILL: "signal: killed", syscall.SIGSTOP: "did not answer"} {
		p := New(childConfig(t))
		p.pingInterval = 300 * time.Millisecond
		start(t, p)
		mustCall(t, p, callOf(waiter(1)), "")
		first := p.current().pid
		c := callOf(waiter(1))
		c.Host = func(context.Context, string, []byte) ([]byte, error) {
			err := syscall.Kill(first, signal)
			var status syscall.WaitStatus
			if signal == syscall.SIGSTOP {
				_, _ = syscall.Wait4(first, &status, syscall.WUNTRACED, nil)
			}
			return nil, err
		}
		_, err := p.Call(t.Context(), c)
		wantError(t, err, Unavailable, want)
		mustCall(t, p, callOf(waiter(1)), "")
		if p.current().pid == first || syscall.Kill(first, 0) == nil || p.counters.failures.Load() != 1 {
			t.Errorf("after %v, worker %d is followed by %d", signal, first, p.current().pid)
		}
	}
}

func TestFrozenWorkerDoesNotHoldCallers(t *testing.T) {
	p := start(t, New(childConfig(t)))
	c := callOf(waiter(1))
	mustCall(t, p, c, "")
	var status syscall.WaitStatus
	_ = syscall.Kill(p.current().pid, syscall.SIGSTOP)
	_, _ = syscall.Wait4(p.current().pid, &status, syscall.WUNTRACED, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	c.Input = make([]byte, MaxInputBytes) // more than a pipe holds
	_, err := p.Call(ctx, c)
	wantError(t, err, Unavailable, "did not answer in time")
}

// TestConcurrentLargeFrames mixes frames that a pipe takes whole, in part and not at all.
func TestConcurrentLargeFrames(t *testing.T) {
	p := start(t, New(childConfig(t)))
	echo := wasm("", w.Const(8)+w.MemoryGrow+w.Drop+invoke(fnRead, 0)+w.Get(0)+w.Get(1)+w.Call(fnResult))
	var calls sync.WaitGroup
	for i := range 200 {
		calls.Go(func() {
			input := fmt.Appendf(nil, `[%d,"%s"]`, i, strings.Repeat("x", i*i*7%100_000))
			if r, err := p.Call(t.Context(), Call{App: fmt.Sprint(i % 20), Module: echo, Input: input}); err != nil || string(r.Output) != string(input) {
				t.Errorf("call %d returned %.20s and error %v", i, r.Output, err)
			}
		})
	}
	calls.Wait()
}

func TestWorkerThatCannotStart(t *testing.T) {
	p := start(t, New(Config{Command: []string{filepath.Join(t.TempDir(), "missing")}}))
	_, err := p.Call(t.Context(), callOf(waiter(1)))
	wantError(t, err, Unavailable, "no such file")
	_, _, _, err = p.Build(t.Context(), "a", "f.js", nil)
	wantError(t, err, Unavailable, "no such file")
}

func TestBuildThatExhaustsItsWorker(t *testing.T) {
	p := start(t, New(childConfig(t)))
	counter := callOf(script(`return ++n`))
	mustCall(t, p, counter, "1")
	_, _, _, err := p.Build(t.Context(), "b", "f.js", []byte(strings.Repeat("[", 4<<20)))
	wantError(t, err, Invalid, "too complex")
	mustCall(t, p, counter, "2")
}
