package guest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/starling-im/starling/internal/feature/function/sandbox/meter"
	"github.com/starling-im/starling/internal/feature/function/sandbox/quickjs"
)

// compiled is a metered module in a runtime of its own, so that closing it frees everything.
type compiled struct {
	runtime    wazero.Runtime
	module     wazero.CompiledModule
	tableBytes int
}

// Program is the code of a function, ready to be instantiated.
type Program struct {
	*compiled
	script bool // compiled is the shared engine
	source []byte
}

// ScriptBytes estimates the memory of a Program made from JavaScript of this size.
func ScriptBytes(size int) int { return 4<<10 + size }

// WasmBytes estimates the memory of a Program made from a WASI module of this size.
func WasmBytes(size int) int { return 256<<10 + 6*size }

// NewScript returns the program for JavaScript code. The first call in a process compiles the
// engine, or loads it from cacheDir if that is set.
func NewScript(code []byte, cacheDir string) (*Program, error) {
	engine.once.Do(func() { engine.compiled, engine.err = compileEngine(cacheDir) })
	if engine.err != nil {
		return nil, Errorf(Unavailable, "cannot start the JavaScript engine: %v", engine.err)
	}
	return &Program{engine.compiled, true, code}, nil
}

// NewWasm validates, meters and compiles a WASI module. It cannot be interrupted.
func NewWasm(code []byte) (*Program, error) {
	metered, err := meter.Rewrite(code)
	if err != nil {
		return nil, Errorf(Invalid, "invalid WebAssembly module: %v", err)
	}
	c, err := compile(metered, nil, instantiateInterface)
	if err == nil {
		if err = checkInterface(c); err != nil {
			_ = c.runtime.Close(context.Background())
		}
	}
	if err != nil {
		return nil, Errorf(Invalid, "invalid WebAssembly module: %v", err)
	}
	return &Program{compiled: c}, nil
}

// Close frees the program, whose instances must be closed.
func (p *Program) Close() {
	if !p.script {
		_ = p.runtime.Close(context.Background())
	}
}

// engine is shared by the whole process. It holds no channel or timer, so that several
// testing/synctest bubbles can use it.
var engine struct {
	once     sync.Once
	compiled *compiled
	err      error
}

func compileEngine(cacheDir string) (*compiled, error) {
	code, err := quickjs.Engine()
	if err != nil {
		return nil, err
	}
	metered, err := meter.RewriteTrusted(code)
	if err != nil {
		return nil, err
	}
	if cacheDir != "" {
		dir := engineDir(cacheDir, metered.Code)
		if cache, err := wazero.NewCompilationCacheWithDir(dir); err == nil {
			if c, err := compile(metered, cache, quickjs.Imports); err == nil {
				return c, nil
			}
		}
		_ = os.RemoveAll(dir) // it is damaged or cannot be written; the next process tries again
	}
	return compile(metered, nil, quickjs.Imports)
}

// engineDir returns the cache folder for this engine, and removes those of other releases.
func engineDir(cacheDir string, code []byte) string {
	const prefix = "quickjs-"
	sum := sha256.Sum256(code)
	name := prefix + hex.EncodeToString(sum[:8])
	entries, _ := os.ReadDir(cacheDir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) && e.Name() != name {
			_ = os.RemoveAll(filepath.Join(cacheDir, e.Name()))
		}
	}
	return filepath.Join(cacheDir, name)
}

// compile compiles a module in a new runtime, which has the meter, WASI and the given imports.
func compile(m meter.Metered, cache wazero.CompilationCache, imports func(context.Context, wazero.Runtime) error) (c *compiled, err error) {
	ctx := context.Background()
	config := wazero.NewRuntimeConfig().WithCoreFeatures(meter.Features).WithDebugInfoEnabled(false)
	if cache != nil {
		config = config.WithCompilationCache(cache)
	}
	runtime := wazero.NewRuntimeWithConfig(ctx, config)
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the compiler failed: %v", r)
		}
		if err != nil {
			_ = runtime.Close(ctx)
		}
	}()
	yield := hostFunction{meter.Yield, "", "", func(in *Instance, _ []uint64) { in.yield() }}
	if err := errors.Join(instantiate(ctx, runtime, meter.Module, yield), instantiateWASI(ctx, runtime), imports(ctx, runtime)); err != nil {
		return nil, err
	}
	module, err := runtime.CompileModule(ctx, m.Code)
	return &compiled{runtime, module, m.TableBytes}, err
}

// hostFunction is a function that guests can import. Its types have "i" for each i32 and "I" for each i64.
type hostFunction struct {
	name, params, results string
	run                   func(in *Instance, stack []uint64)
}

// instanceKey is the context key under which host functions find the running instance.
type instanceKey struct{}

func instantiate(ctx context.Context, r wazero.Runtime, module string, functions ...hostFunction) error {
	builder := r.NewHostModuleBuilder(module)
	for _, f := range functions {
		run := func(ctx context.Context, stack []uint64) { f.run(ctx.Value(instanceKey{}).(*Instance), stack) }
		builder.NewFunctionBuilder().WithGoFunction(api.GoFunc(run), valueTypes(f.params), valueTypes(f.results)).Export(f.name)
	}
	_, err := builder.Instantiate(ctx)
	return err
}

func valueTypes(letters string) (types []api.ValueType) {
	for _, letter := range letters {
		if letter == 'I' {
			types = append(types, api.ValueTypeI64)
		} else {
			types = append(types, api.ValueTypeI32)
		}
	}
	return types
}
