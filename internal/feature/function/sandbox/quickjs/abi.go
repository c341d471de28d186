package quickjs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
)

// A handle is the address of a JavaScript value in the engine's memory. Its owner frees it.
type handle = uint32

// Flags of qjs_eval.
const (
	evalModule       = 1 << 0
	evalStrictScript = 1 << 3
)

// maxArguments bounds the arguments of apply.
const maxArguments = 3

var errBadAddress = errors.New("the JavaScript engine returned an address outside its memory")

// invoke calls an export of the engine. After a failure, which it keeps in v.trap, it does
// nothing and returns 0, so that a sequence of calls needs one check.
//
// An api.Function is not reentrant. Host functions therefore use only exports that run no JavaScript.
func (v *VM) invoke(name string, args ...uint32) uint32 {
	if v.trap != nil {
		return 0
	}
	f := v.exports[name]
	if f.Function == nil {
		if f.Function = v.module.ExportedFunction(name); f.Function == nil {
			v.trap = fmt.Errorf("the JavaScript engine does not export %s", name)
			return 0
		}
		f.stack = make([]uint64, max(len(args), 1))
		v.exports[name] = f
	}
	for i, arg := range args {
		f.stack[i] = uint64(arg)
	}
	if err := f.CallWithStack(v.ctx, f.stack); err != nil {
		v.fail(err)
		return 0
	}
	return uint32(f.stack[0])
}

// fail ends the VM. The first cause is kept.
func (v *VM) fail(err error) {
	if v.trap == nil {
		v.trap = err
	}
}

// allocate is invoke for exports that return an address, or 0 if memory ran out.
func (v *VM) allocate(name string, args ...uint32) uint32 {
	address := v.invoke(name, args...)
	if address == 0 {
		v.fail(v.outOfMemory())
	}
	return address
}

func (v *VM) free(h handle) { v.invoke("qjs_free_value", h) }

// copyIn copies the concatenation of prefix and data into the engine, with a final zero byte.
func (v *VM) copyIn(prefix string, data []byte) (address, size uint32) {
	size = uint32(len(prefix) + len(data))
	address = v.allocate("wasm_malloc", size+1)
	if target := v.view(address, size+1); target != nil {
		copy(target[copy(target, prefix):], data)
		target[size] = 0
	}
	return address, size
}

// view returns a part of the engine's memory. It is valid until the next invoke.
func (v *VM) view(address, size uint32) []byte {
	if v.trap != nil {
		return nil
	}
	data, ok := v.module.Memory().Read(address, size)
	if !ok {
		v.fail(errBadAddress)
	}
	return data
}

func (v *VM) readUint32(address uint32) uint32 {
	if data := v.view(address, 4); data != nil {
		return binary.LittleEndian.Uint32(data)
	}
	return 0
}

func (v *VM) newString(prefix string, data []byte) handle {
	address, size := v.copyIn(prefix, data)
	h := v.allocate("qjs_new_string", address, size)
	v.invoke("wasm_free", address)
	return v.check(h)
}

// readString returns a copy of a value that is a string.
func (v *VM) readString(h handle) []byte {
	address := v.allocate("qjs_get_string_len", h, v.scratch)
	text := bytes.Clone(v.view(address, v.readUint32(v.scratch)))
	v.invoke("qjs_free_cstring", address)
	return text
}

// check ends the VM if h is an exception. It is for code of ours, which throws only for lack of memory.
func (v *VM) check(h handle) handle {
	if v.invoke("qjs_is_exception", h) != 0 {
		v.fail(v.outOfMemory())
	}
	return h
}

// eval evaluates source text. The result may be an exception.
func (v *VM) eval(filename string, source []byte, flags uint32) handle {
	name, _ := v.copyIn(filename, nil)
	code, size := v.copyIn("", source)
	h := v.allocate("qjs_eval", code, size, name, flags)
	v.invoke("wasm_free", code)
	v.invoke("wasm_free", name)
	return h
}

// apply calls a function of the prelude, and frees the arguments.
func (v *VM) apply(function handle, args ...handle) handle {
	argv := v.scratch + 4
	if target := v.view(argv, 4*maxArguments); target != nil {
		for i, arg := range args {
			binary.LittleEndian.PutUint32(target[4*i:], arg)
		}
	}
	result := v.check(v.allocate("qjs_call", function, function, uint32(len(args)), argv))
	for _, arg := range args {
		v.free(arg)
	}
	return result
}
