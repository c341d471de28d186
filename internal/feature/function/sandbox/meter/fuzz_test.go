package meter

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"

	w "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

// compare checks that a module behaves the same with and without counters, and reports whether it
// could tell: the original runs only if the metered one ends within its budget.
func compare(t *testing.T, config wazero.RuntimeConfig, code []byte) (bool, error) {
	rewritten, err := Rewrite(code)
	if err != nil {
		return false, err
	}
	if err := validate(rewritten.Code); err != nil {
		t.Fatalf("a valid module became invalid: %v", err)
	}
	got := execute(config, rewritten.Code, 20_000)
	if errors.Is(got.err, errFuel) || errors.Is(got.err, errStack) {
		return false, nil
	}
	m, _ := parse(code)
	want := execute(config, m.stripped(), 0)
	if (got.err == nil) != (want.err == nil) {
		t.Fatalf("error %v, but without counters %v", got.err, want.err)
	}
	if want.memory == nil { // it was not instantiated, or has no memory
		return false, nil
	}
	if firstLine(got.err) != firstLine(want.err) || !slices.Equal(got.results, want.results) || !bytes.Equal(got.memory, want.memory) {
		t.Fatalf("results %v and error %v, but without counters %v and %v, or the memories differ", got.results, got.err, want.results, want.err)
	}
	if got.err == nil && got.stack != testStack {
		t.Fatalf("the stack counter ends at %d, not %d", got.stack, testStack)
	}
	return true, nil
}

func firstLine(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// generator writes a valid program. Each byte of its input makes one choice.
type generator struct{ choices []byte }

const generatedFunctions = 4 // after one import; all take and return an i32

func (g *generator) choose(n int) int {
	if len(g.choices) == 0 {
		return 0
	}
	c := g.choices[0]
	g.choices = g.choices[1:]
	return int(c) % n
}

// value leaves one i32. labels has, for each open block from the outside in, whether a branch to it takes a value.
func (g *generator) value(labels []bool) string {
	if len(labels) > 6 {
		return w.Get(g.choose(3))
	}
	switch g.choose(11) {
	case 0, 1:
		return w.Const(int32(g.choose(256)) - 8)
	case 2, 3:
		return w.Get(g.choose(3))
	case 4, 5:
		return g.value(labels) + g.value(labels) + string([]byte{0x6a, 0x6b, 0x6c, 0x6e, 0x71, 0x73, 0x48}[g.choose(7)])
	case 6:
		return g.address(labels) + w.Load
	case 7:
		return g.value(labels) + w.Call(g.choose(generatedFunctions+1))
	case 8:
		return g.value(labels) + w.Const(int32(g.choose(generatedFunctions+1))) + "\x11\x00\x00"
	case 9:
		return "\x23\x00"
	}
	inner := append(slices.Clone(labels), true)
	return "\x02" + w.I32 + g.statements(inner) + g.value(inner) + w.End
}

func (g *generator) address(labels []bool) string { return g.value(labels) + w.Const(0xfff) + "\x71" }

func (g *generator) statements(labels []bool) (code string) {
	for range g.choose(4) {
		code += g.statement(labels)
	}
	return code
}

func (g *generator) statement(labels []bool) string {
	inner := append(slices.Clone(labels), false)
	switch choice := g.choose(11); choice {
	case 0:
		return g.value(labels) + w.Set(g.choose(3))
	case 1:
		return g.address(labels) + g.value(labels) + w.Store
	case 2:
		return g.value(labels) + "\x24\x00"
	case 3:
		return g.value(labels) + w.If + g.statements(inner) + w.Else + g.statements(inner) + w.End
	case 4:
		return w.Const(int32(g.choose(9)+1)) + w.Set(3) + w.Loop + g.statements(inner) + w.Get(3) + w.Const(1) + w.Sub + "\x22\x03" + w.Const(0) + "\x4a" + w.BrIf(0) + w.End
	case 5:
		return g.address(labels) + g.address(labels) + g.address(labels) + []string{w.MemoryCopy, w.MemoryFill}[g.choose(2)]
	case 6:
		return g.value(labels) + w.If + g.value(inner) + w.Return + w.End
	case 7:
		return strings.Repeat(w.Get(1)+w.Const(3)+w.Add+w.Set(1), g.choose(100))
	case 8:
		return w.Const(int32(g.choose(2))) + w.Const(2) + w.Const(2) + "\xfc\x0e\x00\x00" // table.copy
	default:
		depth := g.choose(len(labels))
		operands, rest := g.value(labels), ""
		if labels[len(labels)-1-depth] {
			operands, rest = operands+g.value(labels), w.Drop
		}
		if choice == 9 {
			return operands + w.BrIf(depth) + rest
		}
		return operands + "\x0e" + w.List(w.U(depth)) + w.U(depth)
	}
}

func generate(choices []byte) []byte {
	g := generator{choices}
	m := w.Module{Funcs: []w.Func{{From: "env", Name: "next", Params: w.I32, Results: w.I32}}, Data: "some data to start with"}
	for range generatedFunctions {
		body := g.statements([]bool{true}) + g.statements([]bool{true}) + g.value([]bool{true})
		m.Funcs = append(m.Funcs, w.Func{Params: w.I32, Results: w.I32, Locals: 3, Code: body})
	}
	m.Funcs[1].Name = "f"
	m.Sections = map[byte]string{
		4: w.List("\x70\x00\x05"), 6: w.List(w.I32 + "\x01" + w.Const(5) + w.End),
		9: w.List("\x00"+w.Const(0)+w.End+w.List("\x04", "\x00", "\x02"), "\x04"+w.Const(3)+w.End+w.List("\xd2\x03"+w.End, "\xd2\x01"+w.End)),
	}
	return m.Bytes()
}

func randomChoices(seed uint64) []byte {
	random := rand.New(rand.NewPCG(seed, 0))
	choices := make([]byte, 300)
	for i := range choices {
		choices[i] = byte(random.Uint32())
	}
	return choices
}

func TestGeneratedProgramsBehaveTheSame(t *testing.T) {
	const programs = 100
	compared := 0
	for seed := range uint64(programs) {
		same, err := compare(t, wazero.NewRuntimeConfig(), generate(randomChoices(seed)))
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if same {
			compared++
		}
	}
	if compared < programs/2 {
		t.Errorf("only %d of %d programs ended within their budget", compared, programs)
	}
}

// FuzzPrograms compares valid programs in the compiler.
func FuzzPrograms(f *testing.F) {
	f.Add(randomChoices(1000))
	f.Fuzz(func(t *testing.T, choices []byte) {
		if _, err := compare(t, wazero.NewRuntimeConfig(), generate(choices[:min(len(choices), 2000)])); err != nil {
			t.Fatal(err)
		}
	})
}

// FuzzModules feeds the parser arbitrary bytes, and compares what it accepts in the interpreter.
func FuzzModules(f *testing.F) {
	for seed := range uint64(5) {
		f.Add(generate(randomChoices(seed)[:60]))
	}
	for _, code := range refusedModules() {
		if len(code) < 1000 {
			f.Add(code)
		}
	}
	f.Fuzz(func(t *testing.T, code []byte) { _, _ = compare(t, wazero.NewRuntimeConfigInterpreter(), code) })
}
