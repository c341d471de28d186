package meter

import (
	"fmt"
	"unicode/utf8"
)

// rewriter adds the counters to a module.
type rewriter struct {
	*module
	fuel, stack, length uint32            // the new globals; length is scratch space
	blockTypes          map[string][]byte // by their results
	counters            int
}

func (m *module) rewrite(trusted bool) (Metered, error) {
	g := uint32(m.globals)
	w := &rewriter{module: m, fuel: g, stack: g + 1, length: g + 2, blockTypes: map[string][]byte{}}
	yield := append(appendSized(appendSized(nil, Module), Yield), externFunction)
	m.lists[sectionImport].add(appendU32(yield, w.addType(nil))...)
	m.lists[sectionGlobal].add(typeI64, 1, opI64Const, 0, opEnd)
	m.lists[sectionGlobal].add(typeI64, 1, opI64Const, 0, opEnd)
	m.lists[sectionGlobal].add(typeI32, 1, opI32Const, 0, opEnd)
	m.lists[sectionExport].add(export(Fuel, externGlobal, w.fuel)...)
	m.lists[sectionExport].add(export(Stack, externGlobal, w.stack)...)
	if m.start != nil {
		m.lists[sectionExport].add(export(Start, externFunction, *m.start)...)
	}
	var code []byte
	for i := range m.bodies {
		b, t := &m.bodies[i], m.types[m.functions[i]]
		code = w.appendBody(code[:0], b, b.frameBytes(len(t.params), trusted), w.blockType(t.results))
		if w.counters > maxCounters {
			return Metered{}, fmt.Errorf("it has more than %d loops, functions and bulk instructions", maxCounters)
		}
		l := &m.lists[sectionCode]
		l.n, l.items = l.n+1, appendSized(l.items, code)
	}
	sections := m.original
	for id, l := range m.lists {
		if l.n > 0 {
			sections[id] = l.encode()
		}
	}
	sections[sectionStart], sections[sectionCustom] = nil, m.functionNames()
	return Metered{encode(sections), m.tableBytes}, nil
}

// addType adds a function type without parameters, and returns its index.
func (w *rewriter) addType(results []byte) uint32 {
	types := &w.lists[sectionType]
	types.add(appendSized([]byte{typeFunction, 0}, results)...)
	return uint32(types.n - 1)
}

// blockType returns the encoded type of a block with these results.
func (w *rewriter) blockType(results []byte) []byte {
	switch len(results) {
	case 0:
		return []byte{typeEmpty}
	case 1:
		return results
	}
	if w.blockTypes[string(results)] == nil {
		w.blockTypes[string(results)] = appendSigned(nil, w.addType(results))
	}
	return w.blockTypes[string(results)]
}

// functionNames returns a name section with only the names of functions, for stack traces.
// It returns nil if the original has none, or a malformed one.
func (m *module) functionNames() []byte {
	const subsection = 1
	r := m.names
	r.err = new(error)
	for r.more() {
		id, part := r.byte(), r.part()
		if id != subsection {
			continue
		}
		var names list
		for range part.count("names", maxImports+MaxFunctions) {
			index, name := m.function(&part), part.bytes(part.u32())
			if len(name) <= maxNameBytes && utf8.Valid(name) {
				names.add(appendSized(appendU32(nil, index), name)...)
			}
		}
		if !r.ok() {
			break
		}
		return appendSized(append(appendSized(nil, "name"), subsection), names.encode())
	}
	return nil
}
