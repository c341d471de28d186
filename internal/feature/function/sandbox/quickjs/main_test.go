package quickjs

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"

	"github.com/starling-im/starling/internal/feature/function/jsbundle"
)

const testMemory = 32 << 20

type compiledEngine struct {
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

var testEngine = sync.OnceValues(func() (compiledEngine, error) {
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithMemoryLimitPages(testMemory>>16))
	wasi_snapshot_preview1.MustInstantiate(ctx, r)
	code, err := Engine()
	if err := errors.Join(err, Imports(ctx, r)); err != nil {
		return compiledEngine{}, err
	}
	module, err := r.CompileModule(ctx, code)
	return compiledEngine{r, module}, err
})

func newVM(t testing.TB) *VM {
	t.Helper()
	engine, err := testEngine()
	if err != nil {
		t.Fatal(err)
	}
	instance, err := engine.runtime.InstantiateModule(t.Context(), engine.module, wazero.NewModuleConfig().WithName("").WithStartFunctions())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = instance.Close(context.Background()) })
	v, err := New(t.Context(), instance, testMemory)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func transform(t testing.TB, source string) []byte {
	t.Helper()
	code, err := jsbundle.Transform("f.ts", []byte(source))
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// loaded returns a VM that has loaded source as the file f.ts.
func loaded(t testing.TB, source string) *VM {
	t.Helper()
	v := newVM(t)
	if err := v.Load(t.Context(), transform(t, source), nil); err != nil {
		t.Fatal(err)
	}
	return v
}

// recorder is a Host that lists its calls. It refuses an operation that has no answer.
type recorder struct {
	answers map[string]string
	calls   []string
}

func (r *recorder) host(_ context.Context, op string, args []byte) ([]byte, error) {
	r.calls = append(r.calls, op+" "+string(args))
	answer, ok := r.answers[op]
	if !ok {
		return nil, errors.New(op + " was refused")
	}
	return []byte(answer), nil
}
