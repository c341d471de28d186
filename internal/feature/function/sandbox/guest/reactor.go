package guest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"github.com/starling-im/starling/internal/feature/function/sandbox/meter"
)

const (
	// interfaceName is the module that a WASI guest imports, and the function that it exports.
	// docs/reference/functions.md specifies both.
	interfaceName = "starling_v1"
	// describeHandler is the handler that returns an Info.
	describeHandler = "describe"
	initialize      = "_initialize"
)

// reactor is an instance of a WASI module.
type reactor struct {
	instance *Instance
	entry    api.Function
	trapped  bool

	pending []byte // what read copies
	output  []byte
	failure *Error
}

func instantiateInterface(ctx context.Context, r wazero.Runtime) error {
	method := func(f func(*reactor, []uint64)) func(*Instance, []uint64) {
		return func(in *Instance, stack []uint64) { f(in.language.(*reactor), stack) }
	}
	return instantiate(ctx, r, interfaceName,
		hostFunction{"read", "i", "", method((*reactor).read)},
		hostFunction{"host", "iiii", "i", method((*reactor).host)},
		hostFunction{"result", "ii", "", method((*reactor).result)},
		hostFunction{"fail", "ii", "", method((*reactor).fail)},
	)
}

// checkInterface checks a module's imports and exports, for clearer errors than instantiation gives.
func checkInterface(c *compiled) error {
	for _, f := range c.module.ImportedFunctions() {
		from, name, _ := f.Import()
		if m := c.runtime.Module(from); m == nil || m.ExportedFunctionDefinitions()[name] == nil {
			return fmt.Errorf("it imports %q, but only the functions of %s and %s exist", from+"."+name, wasiName, interfaceName)
		}
	}
	exports := c.module.ExportedFunctions()
	if exports["_start"] != nil && exports[initialize] == nil {
		return errors.New("it is a command; build it as a reactor (in Go, with -buildmode=c-shared)")
	}
	for _, want := range [][2]string{{interfaceName, "iii"}, {initialize, ""}, {meter.Start, ""}} {
		f := exports[want[0]]
		if f == nil {
			continue
		}
		if _, _, imported := f.Import(); imported {
			return fmt.Errorf("%s is an imported function", want[0])
		}
		if !slices.Equal(f.ParamTypes(), valueTypes(want[1])) || len(f.ResultTypes()) > 0 {
			return fmt.Errorf("%s must have %d parameters of type i32 and no result", want[0], len(want[1]))
		}
	}
	if exports[interfaceName] == nil {
		return fmt.Errorf("it does not export the function %s", interfaceName)
	}
	if c.module.ExportedMemories()["memory"] == nil {
		return errors.New(`it does not export its memory as "memory"`)
	}
	return nil
}

func (r *reactor) start(ctx context.Context) error {
	module := r.instance.module
	for _, name := range []string{meter.Start, initialize} {
		if f := module.ExportedFunction(name); f != nil {
			if _, err := f.Call(ctx); err != nil {
				return err
			}
		}
	}
	r.entry = module.ExportedFunction(interfaceName)
	return nil
}

func (r *reactor) describe(ctx context.Context) (info Info, err error) {
	output, err := r.call(ctx, describeHandler, nil, nil)
	if err != nil {
		return info, err
	}
	if err := json.Unmarshal(output, &info); err != nil {
		return info, Errorf(Invalid, `the handler %q must return {"exports": [...]}: %v`, describeHandler, err)
	}
	slices.Sort(info.Exports)
	info.Exports = slices.Compact(info.Exports)
	return info, nil
}

func (r *reactor) call(ctx context.Context, export string, input, callContext []byte) ([]byte, error) {
	r.pending = slices.Concat([]byte(export), input, callContext)
	_, err := r.entry.Call(ctx, uint64(len(export)), uint64(len(input)), uint64(len(callContext)))
	output, failure := r.output, r.failure
	r.pending, r.output, r.failure = nil, nil, nil
	switch {
	case err != nil:
		r.trapped = true
		return nil, err
	case failure != nil:
		return nil, failure
	case len(output) > 0 && !json.Valid(output):
		return nil, Errorf(Exception, "the result of %s is not JSON: %.100q", export, output)
	}
	return output, nil
}

func (r *reactor) usable() bool { return !r.trapped }

// read(address) copies the pending bytes to the guest.
func (r *reactor) read(stack []uint64) {
	r.instance.charge(wasiCallSteps + len(r.pending)/meter.BytesPerStep)
	copy(r.instance.view(stack[0], uint64(len(r.pending))), r.pending)
}

// host(op, opSize, args, argsSize) makes a host call, whose answer becomes pending. It returns
// the size of the result, or -1 minus the size of an error's text.
func (r *reactor) host(stack []uint64) {
	in := r.instance
	op := in.view(stack[0], stack[1])
	in.charge(wasiCallSteps + len(op)/meter.BytesPerStep)
	result, err := in.host(string(op), in.view(stack[2], stack[3]))
	size := len(result)
	if err != nil {
		result = []byte(err.Error())
		size = -1 - len(result)
	}
	r.pending, stack[0] = result, api.EncodeI32(int32(size))
}

// result(address, size) sets the result of the call.
func (r *reactor) result(stack []uint64) {
	r.output, r.failure = append(r.output[:0], r.outgoing("the result", stack)...), nil
}

// fail(address, size) makes the call fail with a text.
func (r *reactor) fail(stack []uint64) {
	r.failure = Errorf(Exception, "%s", r.outgoing("the error", stack))
}

func (r *reactor) outgoing(what string, stack []uint64) []byte {
	data := r.instance.view(stack[0], stack[1])
	r.instance.checkOutput(what, len(data))
	r.instance.charge(wasiCallSteps + len(data)/hostBytesPerStep)
	return data
}
