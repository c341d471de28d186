package meter

const (
	opUnreachable  = 0x00
	opNop          = 0x01
	opBlock        = 0x02
	opLoop         = 0x03
	opIf           = 0x04
	opElse         = 0x05
	opEnd          = 0x0b
	opBr           = 0x0c
	opBrIf         = 0x0d
	opBrTable      = 0x0e
	opReturn       = 0x0f
	opCall         = 0x10
	opCallIndirect = 0x11
	opDrop         = 0x1a
	opSelect       = 0x1b
	opSelectTyped  = 0x1c
	opLocalGet     = 0x20
	opLocalSet     = 0x21
	opLocalTee     = 0x22
	opGlobalGet    = 0x23
	opGlobalSet    = 0x24
	opTableGet     = 0x25
	opTableSet     = 0x26
	opFirstAccess  = 0x28
	opLastAccess   = 0x3e
	opMemorySize   = 0x3f
	opMemoryGrow   = 0x40
	opI32Const     = 0x41
	opI64Const     = 0x42
	opF32Const     = 0x43
	opF64Const     = 0x44
	opFirstNumeric = 0x45
	opI64LtS       = 0x53
	opI64Add       = 0x7c
	opI64Sub       = 0x7d
	opI64Or        = 0x84
	opI64ShrU      = 0x88
	opI64ExtendU   = 0xad
	opLastNumeric  = 0xc4
	opRefNull      = 0xd0
	opRefIsNull    = 0xd1
	opRefFunc      = 0xd2
	opMisc         = 0xfc
	opSIMD         = 0xfd
	opAtomic       = 0xfe

	// These follow opMisc.
	miscMemoryInit = 8
	miscDataDrop   = 9
	miscMemoryCopy = 10
	miscMemoryFill = 11
	miscTableInit  = 12
	miscElemDrop   = 13
	miscTableCopy  = 14
	miscTableGrow  = 15
	miscTableSize  = 16
	miscTableFill  = 17
)

// instruction is what the rewriter needs to know about one instruction.
type instruction struct {
	op     byte
	callee uint32   // of opCall, as its new index
	local  uint32   // of opLocalGet, opLocalSet and opLocalTee
	labels []uint32 // of a branch
	values int      // the parameters and results of a call or block
	shift  byte     // if not 0, the last operand is a length, and length>>shift is charged
}

// decode reads the next instruction, inside depth blocks. Where the format allows several
// encodings it accepts only the usual one, so that wazero cannot read the same bytes differently.
func (m *module) decode(r *reader, depth int, in *instruction) {
	op := r.byte()
	*in = instruction{op: op, labels: in.labels[:0]}
	switch {
	case op >= opFirstNumeric && op <= opLastNumeric:
	case op >= opLocalGet && op <= opLocalTee:
		in.local = r.u32()
	case op == opTableGet, op == opTableSet:
		r.u32()
	case op >= opI32Const && op <= opF64Const, op == opRefNull:
		skipConstant(op, r)
	case op >= opFirstAccess && op <= opLastAccess:
		r.index("alignment", 4)
		r.u32()
	case op == opGlobalGet, op == opGlobalSet:
		r.index("global", m.globals)
	case op == opBlock, op == opLoop, op == opIf:
		in.values = m.blockValues(r)
	case op == opBr, op == opBrIf:
		in.labels = append(in.labels, r.index("label", depth))
	case op == opBrTable:
		for range r.count("branch targets", MaxTableEntries) + 1 {
			in.labels = append(in.labels, r.index("label", depth))
		}
	case op == opCall:
		if in.callee = m.function(r); r.ok() {
			in.values = m.typeOf(in.callee).values()
		}
	case op == opCallIndirect:
		in.values = m.typeValues(r)
		r.u32()
	case op == opSelectTyped:
		if r.byte() != 1 {
			r.failf("select must have one type")
		}
		r.valueType()
	case op == opMemorySize, op == opMemoryGrow:
		skipMemoryIndex(r)
	case op == opMisc:
		in.shift = decodeMisc(r)
	case op == opUnreachable, op == opNop, op == opElse, op == opEnd, op == opReturn, op == opDrop, op == opSelect, op == opRefIsNull:
	case op == opRefFunc: // wazero allocates for each execution, and frees only with the instance
		r.failf("ref.func is supported only in constants")
	case op == opSIMD:
		r.failf("SIMD is not supported")
	case op == opAtomic:
		r.failf("threads and shared memory are not supported")
	default:
		r.failf("unsupported instruction 0x%02x", op)
	}
}

func decodeMisc(r *reader) (shift byte) {
	switch op := r.byte(); op {
	case miscMemoryInit:
		r.u32()
		skipMemoryIndex(r)
		return memoryShift
	case miscMemoryCopy:
		skipMemoryIndex(r)
		skipMemoryIndex(r)
		return memoryShift
	case miscMemoryFill:
		skipMemoryIndex(r)
		return memoryShift
	case miscTableInit, miscTableCopy:
		r.u32()
		r.u32()
		return tableShift
	case miscTableGrow, miscTableFill:
		r.u32()
		return tableShift
	case miscDataDrop, miscElemDrop, miscTableSize:
		r.u32()
	default:
		if op > miscTableFill { // the first eight are conversions
			r.failf("unsupported instruction 0xfc 0x%02x", op)
		}
	}
	return 0
}

func skipConstant(op byte, r *reader) {
	switch op {
	case opI32Const:
		r.skipSigned(5)
	case opI64Const:
		r.skipSigned(10)
	case opF32Const:
		r.bytes(4)
	case opF64Const:
		r.bytes(8)
	case opRefNull:
		r.referenceType()
	}
}

func skipMemoryIndex(r *reader) {
	if r.byte() != 0 {
		r.failf("multiple memories are not supported")
	}
}

// blockValues reads the type of a block, and returns the number of its parameters and results.
func (m *module) blockValues(r *reader) int {
	switch {
	case r.more() && r.data[r.pos] == typeEmpty:
		r.byte()
		return 0
	case r.more() && r.data[r.pos]&0xc0 == 0x40: // a negative number of one byte
		r.valueType()
		return 1
	}
	n := m.typeValues(r)
	if r.data[r.pos-1]&0x40 != 0 {
		r.failf("unsupported block type")
	}
	return n
}

// typeValues reads a type index, and returns the number of the type's parameters and results.
func (m *module) typeValues(r *reader) int {
	if i := r.index("type", len(m.types)); r.ok() {
		return m.types[i].values()
	}
	return 0
}

// typeOf returns the type of a function, given its new index.
func (m *module) typeOf(function uint32) signature {
	if int(function) < m.imports {
		return m.types[m.imported[function]]
	}
	return m.types[m.functions[int(function)-m.imports-1]]
}
