// Package wasmtest assembles small WebAssembly modules for tests.
package wasmtest

import (
	"encoding/binary"
	"strings"
)

// The value types.
const (
	I32 = "\x7f"
	I64 = "\x7e"
)

// Instructions without immediates, and blocks without results.
const (
	Unreachable = "\x00"
	Block       = "\x02\x40"
	Loop        = "\x03\x40"
	If          = "\x04\x40"
	Else        = "\x05"
	End         = "\x0b"
	Return      = "\x0f"
	Drop        = "\x1a"
	Load        = "\x28\x02\x00"
	Store       = "\x36\x02\x00"
	MemoryGrow  = "\x40\x00"
	Eqz         = "\x45"
	Eq          = "\x46"
	Add         = "\x6a"
	Sub         = "\x6b"
	MemoryCopy  = "\xfc\x0a\x00\x00"
	MemoryFill  = "\xfc\x0b\x00"
	TableGrow   = "\xfc\x0f\x00"
	NullFunc    = "\xd0\x70"
)

// U encodes an unsigned integer.
func U(n int) string { return string(binary.AppendUvarint(nil, uint64(uint32(n)))) }

// Const is i32.const.
func Const(n int32) string {
	b := []byte{0x41}
	for ; n < -64 || n >= 64; n >>= 7 {
		b = append(b, byte(n)|0x80)
	}
	return string(append(b, byte(n)&0x7f))
}

// Br is br.
func Br(label int) string { return "\x0c" + U(label) }

// BrIf is br_if.
func BrIf(label int) string { return "\x0d" + U(label) }

// Call is call.
func Call(function int) string { return "\x10" + U(function) }

// Get is local.get.
func Get(local int) string { return "\x20" + U(local) }

// Set is local.set.
func Set(local int) string { return "\x21" + U(local) }

// Forever repeats code without end.
func Forever(code string) string { return Loop + code + Br(0) + End }

// Sized prefixes data with its length.
func Sized(data string) string { return U(len(data)) + data }

// List prefixes items with their number.
func List(items ...string) string { return U(len(items)) + strings.Join(items, "") }

// Func is an imported function if From is set, and otherwise one that is exported if it has a name.
type Func struct {
	From, Name      string
	Params, Results string
	Locals          int // of type i32
	Code            string
}

// Module describes a module. Function i has type i, and imports come first. The module has one
// page of memory, exported as "memory", which starts with Data.
type Module struct {
	Funcs []Func
	Data  string
	// Sections adds or replaces sections, by their id.
	Sections map[byte]string
}

// Bytes encodes the module.
func (m Module) Bytes() []byte {
	var types, imports, functions, bodies []string
	exports := []string{Sized("memory") + "\x02\x00"}
	for i, f := range m.Funcs {
		types = append(types, "\x60"+Sized(f.Params)+Sized(f.Results))
		if f.From != "" {
			imports = append(imports, Sized(f.From)+Sized(f.Name)+"\x00"+U(i))
			continue
		}
		functions = append(functions, U(i))
		bodies = append(bodies, Sized(List(U(f.Locals)+I32)+f.Code+End))
		if f.Name != "" {
			exports = append(exports, Sized(f.Name)+"\x00"+U(i))
		}
	}
	sections := map[byte]string{
		1: List(types...), 2: List(imports...), 3: List(functions...), 5: List("\x00\x01"), 7: List(exports...),
		10: List(bodies...), 11: List("\x00" + Const(0) + End + Sized(m.Data)),
	}
	for id, content := range m.Sections {
		sections[id] = content
	}
	out := []byte("\x00asm\x01\x00\x00\x00")
	for _, id := range []byte{1, 2, 3, 4, 5, 13, 6, 7, 8, 9, 12, 10, 11, 0} {
		if content := sections[id]; content != "" {
			out = append(append(out, id), Sized(content)...)
		}
	}
	return out
}
