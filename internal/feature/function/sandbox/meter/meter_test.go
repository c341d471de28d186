package meter

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	w "github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
)

var (
	errFuel  = errors.New("out of fuel")
	errStack = errors.New("out of stack")
)

const testStack = 64 << 10

// outcome is what a call of the export "f" leaves behind.
type outcome struct {
	results      []uint64
	err          error
	memory       []byte
	steps, stack int64
}

// execute calls "f" with zeros. With fuel, the module must be metered.
func execute(config wazero.RuntimeConfig, code []byte, fuel uint64) (o outcome) {
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, config.WithCoreFeatures(Features).WithMemoryLimitPages(MaxMemoryPages))
	defer r.Close(ctx)
	_, _ = r.NewHostModuleBuilder(Module).NewFunctionBuilder().WithFunc(func(_ context.Context, m api.Module) {
		if int64(m.ExportedGlobal(Stack).Get()) < 0 {
			panic(errStack)
		}
		panic(errFuel)
	}).Export(Yield).Instantiate(ctx)
	_, _ = r.NewHostModuleBuilder("env").NewFunctionBuilder().WithFunc(func(n uint32) uint32 { return 3*n + 1 }).Export("next").Instantiate(ctx)
	m, err := r.InstantiateWithConfig(ctx, code, wazero.NewModuleConfig().WithName("").WithStartFunctions())
	if err != nil {
		return outcome{err: err}
	}
	if fuel > 0 {
		m.ExportedGlobal(Fuel).(api.MutableGlobal).Set(fuel)
		m.ExportedGlobal(Stack).(api.MutableGlobal).Set(testStack)
	}
	for _, name := range []string{Start, "f"} {
		if d := m.ExportedFunctionDefinitions()[name]; d != nil && o.err == nil {
			if _, _, imported := d.Import(); !imported {
				o.results, o.err = m.ExportedFunction(name).Call(ctx, make([]uint64, len(d.ParamTypes()))...)
			}
		}
	}
	if memory := m.ExportedMemory("memory"); memory != nil {
		data, _ := memory.Read(0, min(memory.Size(), 1<<16))
		o.memory = bytes.Clone(data)
	}
	if fuel > 0 {
		o.steps, o.stack = int64(fuel-m.ExportedGlobal(Fuel).Get()), int64(m.ExportedGlobal(Stack).Get())
	}
	return o
}

func metered(t *testing.T, m w.Module, fuel uint64) outcome {
	t.Helper()
	rewritten, err := Rewrite(m.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return execute(wazero.NewRuntimeConfig(), rewritten.Code, fuel)
}

func only(code string) w.Module { return w.Module{Funcs: []w.Func{{Name: "f", Locals: 1, Code: code}}} }

func with(id byte, content string) w.Module {
	m := only("")
	m.Sections = map[byte]string{id: content}
	return m
}

func withTable(code string) w.Module {
	m := only(code)
	m.Sections = map[byte]string{4: w.List("\x70\x00\x00")}
	return m
}

func TestSteps(t *testing.T) {
	work := w.Const(1) + w.Drop
	for name, c := range map[string]struct {
		module w.Module
		want   int64
	}{
		"entry":       {only(""), 1},
		"loop":        {only(w.Const(10) + w.Set(0) + w.Loop + w.Get(0) + w.Const(1) + w.Sub + w.Set(0) + w.Get(0) + w.BrIf(0) + w.End), 11},
		"calls":       {w.Module{Funcs: []w.Func{{}, {Name: "f", Code: w.Call(0) + w.Call(0)}}}, 3},
		"fill":        {only(w.Const(0) + w.Const(7) + w.Const(100*BytesPerStep) + w.MemoryFill), 101},
		"copy":        {only(w.Const(0) + w.Const(7) + w.Const(100*BytesPerStep) + w.MemoryCopy), 101},
		"table":       {withTable(w.NullFunc + w.Const(800) + w.TableGrow + w.Drop), 101},
		"long run":    {only(strings.Repeat(work, 5*MaxRun)), 10},
		"many blocks": {only(strings.Repeat(w.Block+work+work+w.Const(0)+w.Drop+w.Const(1)+w.Br(0)+w.End, 10*MaxRun/8)), 10},
		"many ifs":    {only(strings.Repeat(w.Const(0)+w.If+w.Else+work+work+work+w.End, 10*MaxRun/8)), 10},
	} {
		if o := metered(t, c.module, 1000); o.err != nil || o.steps != c.want {
			t.Errorf("%s: %d steps and error %v, want %d steps", name, o.steps, o.err, c.want)
		}
	}
}

func TestEndlessCodeStops(t *testing.T) {
	// Its depth is bounded and it has no loop, but it makes 2^40 calls.
	tree := w.Get(0) + w.If + strings.Repeat(w.Get(0)+w.Const(1)+w.Sub+w.Call(0), 2) + w.End
	start := only(w.Forever(""))
	start.Funcs[0].Name, start.Sections = "", map[byte]string{8: w.U(0)}
	for name, c := range map[string]struct {
		module w.Module
		want   error
	}{
		"loop":      {only(w.Forever("")), errFuel},
		"recursion": {only(w.Call(0)), errStack},
		"call tree": {w.Module{Funcs: []w.Func{{Params: w.I32, Code: tree}, {Name: "f", Code: w.Const(40) + w.Call(0)}}}, errFuel},
		"start":     {start, errFuel},
		"huge fill": {only(w.Const(0) + w.Const(0) + w.Const(-1) + w.MemoryFill), errFuel},
	} {
		if o := metered(t, c.module, 100_000); !errors.Is(o.err, c.want) {
			t.Errorf("%s: got %v, want %v", name, o.err, c.want)
		}
	}
}

func TestEveryExitReleasesTheFrame(t *testing.T) {
	two := w.Const(1) + w.Const(2)
	for name, exit := range map[string]string{
		"end": two, "return": w.Block + two + w.Return + w.End + w.Unreachable, "br": w.Block + two + w.Br(1) + w.End + w.Unreachable,
		"br_if": two + w.Const(1) + w.BrIf(0) + w.Unreachable, "br_table": two + w.Const(0) + "\x0e\x00\x00",
	} {
		o := metered(t, w.Module{Funcs: []w.Func{{}, {Name: "f", Results: w.I32 + w.I32, Code: w.Call(0) + exit}}}, 100)
		if o.err != nil || o.stack != testStack || len(o.results) != 2 || uint32(o.results[1]) != 2 {
			t.Errorf("%s: results %v, stack %d, error %v", name, o.results, o.stack, o.err)
		}
	}
}

// TestWideFramesAreCharged measures the real stack, which wazero allocates on Go's heap.
func TestWideFramesAreCharged(t *testing.T) {
	const produce, consume, pass, self = 0, 1, 2, 3
	wide, zeros := strings.Repeat(w.I64, maxResults), strings.Repeat("\x42\x00", maxResults)
	// across keeps 32 sets of values alive during the recursive call.
	across := func(values string) string {
		return strings.Repeat(values, 32) + w.Call(self) + strings.Repeat(w.Call(consume), 32*maxResults/maxParams)
	}
	branch := w.Get(0) + "\x04" + w.U(pass) + w.Call(pass) + w.End // an if with parameters and results
	var sets, uses string
	for i := range 64 {
		sets += w.Get(i) + w.Const(0) + w.Load + w.Add + w.Set(i)
		uses += w.Const(0) + w.Get(i) + w.Store
	}
	for name, code := range map[string]string{
		"merged locals":  strings.Repeat(w.Const(0)+w.Load+w.If, 64) + sets + strings.Repeat(w.End, 64) + w.Call(self) + uses,
		"calls":          across(w.Call(produce)),
		"indirect calls": across(w.Const(0) + "\x11" + w.U(produce) + "\x00"),
		"blocks":         w.Call(produce) + strings.Repeat(branch, 32) + w.Call(self) + strings.Repeat(w.Drop, maxResults),
	} {
		m := w.Module{Funcs: []w.Func{
			{Results: wide, Code: zeros}, {Params: strings.Repeat(w.I64, maxParams)}, {Params: wide, Results: wide, Code: zeros},
			{Name: "f", Params: w.I32, Locals: 64, Code: strings.ReplaceAll(code, w.Call(self), w.Get(0)+w.Call(self))},
		}}
		m.Sections = map[byte]string{4: w.List("\x70\x00\x01"), 9: w.List("\x00" + w.Const(0) + w.End + w.List(w.U(produce)))}
		allocated := func(fuel uint64, want error) int64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if o := metered(t, m, fuel); !errors.Is(o.err, want) {
				t.Fatalf("%s: got %v, want %v", name, o.err, want)
			}
			runtime.ReadMemStats(&after)
			return int64(after.TotalAlloc - before.TotalAlloc)
		}
		// A stack that doubles allocates up to four times its size in all. The rest allows for noise.
		compiling := allocated(1, errFuel)
		if stack := allocated(1<<20, errStack) - compiling; stack > 6*testStack {
			t.Errorf("%s: %d bytes were allocated for a stack of %d", name, stack, testStack)
		}
	}
}

func TestTablesStopGrowing(t *testing.T) {
	for n, want := range map[int32]int32{MaxTableEntries: 0, MaxTableEntries + 1: -1} {
		m := withTable(w.NullFunc + w.Const(n) + w.TableGrow)
		m.Funcs[0].Results = w.I32
		if o := metered(t, m, 100_000); o.err != nil || int32(o.results[0]) != want {
			t.Errorf("growing by %d: got %v, %v", n, o.results, o.err)
		}
	}
}

func TestNamesFollowTheirFunctions(t *testing.T) {
	m := w.Module{Funcs: []w.Func{{Code: w.Unreachable}, {Name: "f", Code: w.Call(0)}}}
	m.Sections = map[byte]string{0: w.Sized("name") + "\x01" + w.Sized(w.List(w.U(0)+w.Sized("inner"), w.U(1)+w.Sized("outer")))}
	if o := metered(t, m, 100); o.err == nil || !strings.Contains(o.err.Error(), ".inner()\n\t.outer()") {
		t.Errorf("got %v", o.err)
	}
	// wazero would allocate the declared number of names.
	m.Sections[0] = w.Sized("name") + "\x01" + w.Sized(w.U(-1))
	if o := metered(t, m, 100); o.err == nil || !strings.Contains(o.err.Error(), "unreachable") {
		t.Errorf("with malformed names: got %v", o.err)
	}
}

func refusedModules() map[string][]byte {
	huge := w.U(-1)
	return map[string][]byte{
		"does not start with":         []byte("export {}"),
		"components":                  []byte("\x00asm\x0d\x00\x01\x00"),
		"the limit is 8388608":        make([]byte, MaxBytes+1),
		"unexpected end":              only("").Bytes()[:30],
		"out of order":                append(only("").Bytes(), 1, 1, 0),
		"section 13":                  with(13, w.List()).Bytes(),
		"no global 0":                 only("\x42\x7f\x24\x00").Bytes(), // it would be the fuel
		"no function 1":               only(w.Call(1)).Bytes(),
		"no type 1":                   only("\x02\x01" + w.End).Bytes(),
		"no label 1":                  only(w.Br(1)).Bytes(),
		"invalid function":            only(w.Add).Bytes(),
		"2 unexpected bytes":          only(w.End + "\x01").Bytes(),
		"SIMD":                        only("\xfd\x0c").Bytes(),
		"SIMD is not":                 with(1, w.List("\x60\x01\x7b\x00")).Bytes(),
		"threads":                     only("\xfe\x03\x00").Bytes(),
		"shared memory":               with(5, w.List("\x03\x01\x01")).Bytes(),
		"instruction 0x12":            only("\x12\x00").Bytes(), // a tail call
		"instruction 0x1f":            only("\x1f\x40\x00" + w.End).Bytes(),
		"instruction 0xfc 0x8b":       only("\xfc\x8b\x00\x00").Bytes(), // memory.fill in a longer encoding
		"ref.func":                    only("\xd2\x00" + w.Drop).Bytes(),
		"memory of 513 pages":         with(5, w.List("\x00"+w.U(513))).Bytes(),
		"100001 table entries":        with(4, w.List("\x70\x00"+w.U(MaxTableEntries+1))).Bytes(),
		"4294967295 types":            with(1, huge).Bytes(),
		"4294967295 functions":        with(3, huge).Bytes(),
		"4294967295 data segments":    with(11, huge).Bytes(),
		"4294967295 table elements":   with(9, w.List("\x00"+w.Const(0)+w.End+huge)).Bytes(),
		"4294967295 locals":           with(10, w.List(w.Sized(w.List(huge+w.I32)+w.End))).Bytes(),
		"nested blocks":               only(strings.Repeat(w.Block, maxNesting)).Bytes(),
		"the limit is 1048576":        only(strings.Repeat("\x01", MaxFunctionBytes)).Bytes(),
		"1 functions have 0 bodies":   with(10, w.List()).Bytes(),
		`"env.m" is not a function`:   with(2, w.List(w.Sized("env")+w.Sized("m")+"\x02\x00\x01")).Bytes(),
		`"starling:fuel" is reserved`: w.Module{Funcs: []w.Func{{Name: Fuel}}}.Bytes(),
		`:meter" is reserved`:         w.Module{Funcs: []w.Func{{From: Module, Name: Yield}}}.Bytes(),
	}
}

func TestRefusedModules(t *testing.T) {
	for want, code := range refusedModules() {
		if _, err := Rewrite(code); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
