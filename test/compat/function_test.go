//go:build compat

package compat

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	wasm "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

// TestFunctionHost runs the same JavaScript and WebAssembly functions on both builds, and
// compares what they observe and what they cause.
func TestFunctionHost(t *testing.T) {
	t.Parallel()
	old, now := probeFunctions(t, released(t)), probeFunctions(t, current(t))
	requireKept(t, jsonKeys(old), jsonKeys(now), 2000)
	for i, want := range old {
		if strings.HasPrefix(want.Line, "functions deploy") {
			continue // it prints the backend's address and a digest of the code
		}
		dropVolatile(want.Values)
		if err := contains("output", now[i].Values, want.Values); err != nil {
			t.Errorf("%s: %v", want.Line, err)
		}
	}
}

func probeFunctions(t *testing.T, b build) []result {
	s := newScenario(t, b, baseline.level, "fra")
	defer s.kill("fra-1")
	writeFile(t, filepath.Join(s.dir, "probe.js"), readFile(t, "testdata", "probe.js"))
	writeFile(t, filepath.Join(s.dir, "probe.wasm"), string(wasmProbe(s.backend.url+"/echo")))
	return s.play("functions")
}

// volatileKeys have values that differ between runs.
var volatileKeys = []string{"id", "client_msg_id", "msg_id", "idempotencyKey", "epoch", "ts", "ts_ms", "time", "date"}

// dropVolatile deletes volatileKeys throughout a JSON value.
func dropVolatile(v any) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			dropVolatile(element)
		}
	case map[string]any:
		for key, field := range v {
			if slices.Contains(volatileKeys, key) {
				delete(v, key)
			}
			dropVolatile(field)
		}
	}
}

// The released imports, as name:parameters:results. i is i32, and I is i64.
const (
	starlingImports = "read:i: host:iiii:i result:ii: fail:ii:"
	wasiImports     = `args_get:ii:i args_sizes_get:ii:i clock_res_get:ii:i clock_time_get:iIi:i environ_get:ii:i
		environ_sizes_get:ii:i fd_advise:iIIi:i fd_allocate:iII:i fd_close:i:i fd_datasync:i:i fd_fdstat_get:ii:i
		fd_fdstat_set_flags:ii:i fd_fdstat_set_rights:iII:i fd_filestat_get:ii:i fd_filestat_set_size:iI:i
		fd_filestat_set_times:iIIi:i fd_pread:iiiIi:i fd_prestat_dir_name:iii:i fd_prestat_get:ii:i fd_pwrite:iiiIi:i
		fd_read:iiii:i fd_readdir:iiiIi:i fd_renumber:ii:i fd_seek:iIii:i fd_sync:i:i fd_tell:ii:i fd_write:iiii:i
		path_create_directory:iii:i path_filestat_get:iiiii:i path_filestat_set_times:iiiiIIi:i path_link:iiiiiii:i
		path_open:iiiiiIIii:i path_readlink:iiiiii:i path_remove_directory:iii:i path_rename:iiiiii:i
		path_symlink:iiiii:i path_unlink_file:iii:i poll_oneoff:iiii:i proc_exit:i: proc_raise:i:i random_get:ii:i
		sched_yield::i sock_accept:iii:i sock_recv:iiiiii:i sock_send:iiiii:i sock_shutdown:ii:i`
)

func wasmImports(from, list string) (imports []wasm.Func) {
	types := strings.NewReplacer("i", wasm.I32, "I", wasm.I64)
	for _, entry := range strings.Fields(list) {
		f := strings.Split(entry, ":")
		imports = append(imports, wasm.Func{From: from, Name: f[0], Params: types.Replace(f[1]), Results: types.Replace(f[2])})
	}
	return imports
}

// hostCalls uses each released host call except "key", which needs an HTTP request.
// %[1]q is the URL to fetch.
const hostCalls = `log {"level":"warn","text":"logged"}
secret {"name":"KEY"}
state.set {"key":"a1","value":[1]}
state.set {"key":"a2","value":2}
state.set {"key":"b","value":3}
state.delete {"key":"a2"}
state.get {"key":"a1"}
state.keys {"prefix":"a"}
history {"limit":1,"before":4}
send {"content":"sent","type":"note","room":"wasm","replyTo":2,"thread":2,"mentions":["bob"],"silent":true}
fetch {"url":%[1]q,"method":"PUT","headers":{"X-Probe":"header"},"body":"body"}
fetch.start {"url":%[1]q,"method":"POST","base64":"Ym9keQ==","binary":true,"redirect":"manual"}
wait {"ms":5000}
fetch.cancel {"id":2}`

// wasmProbe returns a module that has all released imports. Its onCall makes the hostCalls and
// returns an array of their results.
func wasmProbe(url string) []byte {
	const (
		read, host, result = 0, 1, 2 // functions
		nameSize, end      = 0, 3    // locals; end is the address after the output so far
		output             = 4096    // an address after the constants
	)
	var m wasm.Module
	push := func(text string) string { // its address and size
		m.Data += text
		return wasm.Const(int32(len(m.Data)-len(text))) + wasm.Const(int32(len(text)))
	}
	advance := wasm.Get(end) + wasm.Add + wasm.Set(end)
	write := func(c rune) string { return wasm.Get(end) + wasm.Const(c) + wasm.Store + wasm.Const(1) + advance }

	code := wasm.Get(nameSize) + wasm.Const(int32(len("describe"))) + wasm.Eq +
		wasm.If + push(`{"exports":["onCall"]}`) + wasm.Call(result) + wasm.Return + wasm.End +
		wasm.Const(output) + wasm.Set(end)
	separator := '['
	for call := range strings.Lines(fmt.Sprintf(hostCalls, url)) {
		op, args, _ := strings.Cut(call, " ")
		code += write(separator) + push(op) + push(args) + wasm.Call(host) + wasm.Get(end) + wasm.Call(read) + advance
		separator = ','
	}
	code += write(']') + wasm.Const(output) + wasm.Get(end) + wasm.Const(output) + wasm.Sub + wasm.Call(result)

	m.Funcs = slices.Concat(wasmImports("starling_v1", starlingImports), wasmImports("wasi_snapshot_preview1", wasiImports))
	m.Funcs = append(m.Funcs, wasm.Func{Name: "starling_v1", Params: strings.Repeat(wasm.I32, 3), Locals: 1, Code: code})
	return m.Bytes()
}
