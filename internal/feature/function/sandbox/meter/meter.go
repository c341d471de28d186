// Package meter rewrites a WebAssembly module so that it counts its steps and its stack.
//
// The rewritten module exports two i64 globals. Fuel falls by one at each function entry and loop
// head, after every MaxRun instructions without either, and by the length of bulk instructions.
// Stack falls by the estimated size of a function's frame while the function runs. When either is
// negative the module calls the imported function Yield, which must raise it or panic. That call
// also lets Go schedule other work: it cannot preempt compiled WebAssembly.
//
// Only WebAssembly 2.0 without SIMD is accepted. Parsing takes time and memory in proportion to
// the input, whatever sizes the input declares.
package meter

import (
	"context"
	"fmt"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
)

// The names that a rewritten module imports and exports. The original must not use their prefix.
const (
	Module = reserved + "meter" // the module that Yield is imported from
	Yield  = "yield"
	Fuel   = reserved + "fuel"
	Stack  = reserved + "stack"
	// Start is the original's start function, if it has one. The host calls it once Fuel is set.
	Start = reserved + "start"

	reserved = "starling:"
)

// Features are the WebAssembly features that modules may use.
const Features = api.CoreFeaturesV2 &^ api.CoreFeatureSIMD

// The limits of a module.
const (
	MaxBytes         = 8 << 20
	MaxMemoryPages   = 512 // of 64 KiB
	MaxFunctions     = 50_000
	MaxFunctionBytes = 1 << 20
	MaxLocals        = 10_000 // in one function
	MaxTableEntries  = 100_000

	maxAllLocals = 1_000_000
	maxTypes     = 5_000
	maxParams    = 128
	maxResults   = 16
	maxImports   = 256
	maxExports   = 5_000
	maxGlobals   = 1_000
	maxTables    = 4
	maxSegments  = 100_000
	maxNesting   = 20_000
	maxCounters  = 500_000 // places that count a step, each of which adds code
	maxNameBytes = 1_000
)

// What a step pays for.
const (
	// MaxRun is the most instructions that a function runs between two steps.
	MaxRun = 256
	// BytesPerStep is the length of memory that a bulk instruction handles for one step.
	BytesPerStep = 1 << memoryShift

	memoryShift = 6
	tableShift  = 3
)

// Metered is a rewritten module.
type Metered struct {
	Code []byte
	// TableBytes estimates the memory that the tables of one instance may need.
	TableBytes int
}

// Rewrite validates a module and adds the counters.
func Rewrite(wasm []byte) (Metered, error) {
	m, err := parse(wasm)
	if err != nil {
		return Metered{}, err
	}
	// An invalid module could name the counters, or become valid by the additions.
	if err := validate(m.stripped()); err != nil {
		return Metered{}, err
	}
	return m.rewrite(false)
}

// RewriteTrusted adds the counters to a module that is part of this program. It skips validation,
// and estimates frames by their locals alone: the worst case is far too high for an interpreter's loop.
func RewriteTrusted(wasm []byte) (Metered, error) {
	m, err := parse(wasm)
	if err != nil {
		return Metered{}, err
	}
	return m.rewrite(true)
}

// validate runs wazero's validation, which has no entry point of its own. wazero asks for
// listeners between validating and compiling, so the factory ends the work there.
func validate(wasm []byte) (err error) {
	type valid struct{}
	ctx := experimental.WithFunctionListenerFactory(context.Background(),
		experimental.FunctionListenerFactoryFunc(func(api.FunctionDefinition) experimental.FunctionListener { panic(valid{}) }))
	runtime := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigInterpreter().WithCoreFeatures(Features))
	defer runtime.Close(ctx)
	defer func() {
		if r := recover(); r != nil && r != (valid{}) {
			err = fmt.Errorf("validation failed: %v", r)
		}
	}()
	_, err = runtime.CompileModule(ctx, wasm)
	return err
}
