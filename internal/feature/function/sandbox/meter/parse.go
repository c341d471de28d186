package meter

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const header = "\x00asm\x01\x00\x00\x00"

const (
	sectionCustom = iota
	sectionType
	sectionImport
	sectionFunction
	sectionTable
	sectionMemory
	sectionGlobal
	sectionExport
	sectionStart
	sectionElement
	sectionCode
	sectionData
	sectionDataCount
	sectionIDs
)

var sectionOrder = []byte{
	sectionType, sectionImport, sectionFunction, sectionTable, sectionMemory, sectionGlobal,
	sectionExport, sectionStart, sectionElement, sectionDataCount, sectionCode, sectionData,
}

const (
	typeI32       = 0x7f
	typeI64       = 0x7e
	typeF64       = 0x7c
	typeV128      = 0x7b
	typeFuncref   = 0x70
	typeExternref = 0x6f
	typeFunction  = 0x60
	typeEmpty     = 0x40

	externFunction = 0
	externGlobal   = 3
)

// list is the content of a section that is a list.
type list struct {
	n     int
	items []byte
}

func (l *list) add(item ...byte) { l.n, l.items = l.n+1, append(l.items, item...) }

func (l *list) encode() []byte { return append(appendU32(nil, uint32(l.n)), l.items...) }

type signature struct{ params, results []byte }

func (s signature) values() int { return len(s.params) + len(s.results) }

// module is a parsed module. Its lists are those of the rewritten module, before the additions:
// they have new function indexes and capped tables.
type module struct {
	original [sectionIDs][]byte
	lists    [sectionIDs]list
	names    reader // the name section, if any

	types     []signature
	imports   int      // all of them are functions
	imported  []uint32 // their types
	functions []uint32 // the type of each function, after the imports
	bodies    []body
	start     *uint32
	globals   int

	tableBytes, elements, locals int
}

func parse(wasm []byte) (*module, error) {
	switch {
	case len(wasm) > MaxBytes:
		return nil, fmt.Errorf("it has %d bytes; the limit is %d", len(wasm), MaxBytes)
	case !bytes.HasPrefix(wasm, []byte(header[:4])):
		return nil, errors.New("it does not start with the WebAssembly header")
	case !bytes.HasPrefix(wasm, []byte(header)):
		return nil, errors.New("it is not a core module of version 1; components are not supported, so build for wasip1")
	}
	m := new(module)
	r := reader{wasm, len(header), len(wasm), new(error)}
	for last := -1; r.more(); {
		id := r.byte()
		section := r.part()
		if id == sectionCustom {
			if string(section.bytes(section.u32())) == "name" {
				m.names = section
			}
			continue
		}
		order := slices.Index(sectionOrder, id)
		if order <= last {
			section.failf("section %d is unsupported, repeated or out of order", id)
			break
		}
		last = order
		m.original[id] = wasm[section.pos:section.end]
		m.parseSection(id, &section)
		section.finish()
	}
	if len(m.bodies) != len(m.functions) {
		r.failf("%d functions have %d bodies", len(m.functions), len(m.bodies))
	}
	return m, *r.err
}

func (m *module) parseSection(id byte, r *reader) {
	// each reads a list. An item's function returns its new encoding, or nil to keep it.
	each := func(what string, limit int, item func(*reader) []byte) {
		for n := r.count(what, limit); n > 0 && r.ok(); n-- {
			start := r.pos
			encoded := item(r)
			if encoded == nil {
				encoded = r.since(start)
			}
			m.lists[id].add(encoded...)
		}
	}
	switch id {
	case sectionType:
		each("types", maxTypes, m.parseType)
	case sectionImport:
		each("imports", maxImports, m.parseImport)
	case sectionFunction:
		for range r.count("functions", MaxFunctions) {
			m.functions = append(m.functions, r.index("type", len(m.types)))
		}
	case sectionTable:
		each("tables", maxTables, m.parseTable)
	case sectionMemory:
		each("memories", 1, parseMemory)
	case sectionGlobal:
		each("globals", maxGlobals, m.parseGlobal)
	case sectionExport:
		each("exports", maxExports, m.parseExport)
	case sectionStart:
		m.start = new(m.function(r))
	case sectionElement:
		each("element segments", maxSegments, m.parseElements)
	case sectionDataCount:
		r.u32()
	case sectionCode:
		for n := r.count("functions", MaxFunctions); n > 0 && r.ok(); n-- {
			m.bodies = append(m.bodies, m.parseBody(r.part()))
		}
	case sectionData:
		for range r.count("data segments", maxSegments) {
			m.skipData(r)
		}
	}
}

// function reads a function index, and returns the index that the function has after Yield is imported.
func (m *module) function(r *reader) uint32 {
	i := r.index("function", m.imports+len(m.functions))
	if int(i) >= m.imports {
		i++
	}
	return i
}

func (m *module) parseType(r *reader) []byte {
	if form := r.byte(); form != typeFunction {
		r.failf("unsupported type 0x%02x", form)
	}
	values := func(what string, limit int) []byte {
		n := r.count(what, limit)
		start := r.pos
		for range n {
			r.valueType()
		}
		return r.since(start)
	}
	m.types = append(m.types, signature{values("parameters", maxParams), values("results", maxResults)})
	return nil
}

func (m *module) parseImport(r *reader) []byte {
	from, name := r.name(), r.name()
	if strings.HasPrefix(from, reserved) {
		r.failf("the module name %q is reserved", from)
	}
	if r.byte() != externFunction {
		r.failf("the import %q is not a function", from+"."+name)
	}
	m.imported = append(m.imported, r.index("type", len(m.types)))
	m.imports++
	return nil
}

// parseTable gives the table a maximum, so that table.grow fails beyond it.
func (m *module) parseTable(r *reader) []byte {
	kind := r.referenceType()
	least, most := r.limits()
	if least > MaxTableEntries {
		r.failf("%d table entries; the limit is %d", least, MaxTableEntries)
	}
	most = min(most, MaxTableEntries)
	m.tableBytes += 8 * int(most)
	return appendU32(appendU32([]byte{kind, 1}, least), most)
}

func parseMemory(r *reader) []byte {
	if least, _ := r.limits(); least > MaxMemoryPages {
		r.failf("an initial memory of %d pages; the limit is %d (%d MiB)", least, MaxMemoryPages, MaxMemoryPages/16)
	}
	return nil
}

func (m *module) parseGlobal(r *reader) []byte {
	m.globals++
	return m.appendConstant([]byte{r.valueType(), r.byte()}, r)
}

// appendConstant copies a constant expression. Without imported globals, that is one instruction.
func (m *module) appendConstant(b []byte, r *reader) []byte {
	start := r.pos
	op := r.byte()
	switch {
	case op == opRefFunc:
		b = appendU32(append(b, op), m.function(r))
	case op == opRefNull || op >= opI32Const && op <= opF64Const:
		skipConstant(op, r)
		b = append(b, r.since(start)...)
	default:
		r.failf("unsupported instruction 0x%02x in a constant", op)
	}
	if r.byte() != opEnd {
		r.failf("a constant has more than one instruction")
	}
	return append(b, opEnd)
}

func (m *module) parseExport(r *reader) []byte {
	name := r.name()
	if strings.HasPrefix(name, reserved) {
		r.failf("the export name %q is reserved", name)
	}
	switch kind := r.byte(); kind {
	case externFunction:
		return export(name, kind, m.function(r))
	case externGlobal:
		r.index("global", m.globals)
	default:
		if r.u32(); kind > externGlobal {
			r.failf("unsupported export kind %d", kind)
		}
	}
	return nil
}

func export(name string, kind byte, index uint32) []byte {
	return appendU32(append(appendSized(nil, name), kind), index)
}

func (m *module) parseElements(r *reader) []byte {
	const passive, explicit, expressions = 1, 2, 4
	flags := r.index("kind of element segment", 8)
	b := []byte{byte(flags)}
	if flags&passive == 0 {
		if flags&explicit != 0 {
			b = appendU32(b, r.u32())
		}
		b = m.appendConstant(b, r)
	}
	switch {
	case flags&(passive|explicit) == 0:
	case flags&expressions != 0:
		b = append(b, r.referenceType())
	default:
		b = append(b, byte(r.index("kind of element", 1)))
	}
	n := r.count("table elements", MaxTableEntries)
	if m.elements += n; m.elements > MaxTableEntries {
		r.failf("%d table elements; the limit is %d", m.elements, MaxTableEntries)
	}
	m.tableBytes += 64 * n // wazero allocates a reference for each
	b = appendU32(b, uint32(n))
	for range n {
		if flags&expressions != 0 {
			b = m.appendConstant(b, r)
		} else {
			b = appendU32(b, m.function(r))
		}
	}
	return b
}

func (m *module) skipData(r *reader) {
	const passive, explicit = 1, 2
	flags := r.index("kind of data segment", 3)
	if flags == explicit {
		r.index("memory", 1)
	}
	if flags != passive {
		m.appendConstant(make([]byte, 0, 16), r)
	}
	r.bytes(r.u32())
}

// stripped returns the original without its custom sections, whose sizes parse has not checked.
func (m *module) stripped() []byte { return encode(m.original) }

func encode(sections [sectionIDs][]byte) []byte {
	b := []byte(header)
	for _, id := range sectionOrder {
		if sections[id] != nil {
			b = appendSized(append(b, id), sections[id])
		}
	}
	if sections[sectionCustom] != nil {
		b = appendSized(append(b, sectionCustom), sections[sectionCustom])
	}
	return b
}
