package meter

import "sort"

// body is the code of a function.
type body struct {
	declarations []byte // of its locals
	code         reader
	locals       int
	instructions int
	values       int // passed by its calls, blocks and branches
	merges       int // pairs of a block and a local that is set inside it
	calls        bool
}

func (m *module) parseBody(r reader) (b body) {
	if size := r.end - r.pos; size > MaxFunctionBytes {
		r.failf("a function of %d bytes; the limit is %d", size, MaxFunctionBytes)
	}
	start := r.pos
	for range r.count("locals in a function", MaxLocals) {
		n := r.u32()
		if total := uint64(b.locals) + uint64(n); total > MaxLocals {
			r.failf("%d locals in a function; the limit is %d", total, MaxLocals)
			return b
		}
		b.locals += int(n)
		r.valueType()
	}
	if m.locals += b.locals; m.locals > maxAllLocals {
		r.failf("more than %d locals in all functions", maxAllLocals)
	}
	b.declarations, b.code = r.since(start), r
	var in instruction
	type block struct{ start, values int }
	lastSet := map[uint32]int{} // the position of each local's last assignment
	for open := []block{{}}; len(open) > 0; b.instructions++ {
		if m.decode(&r, len(open), &in); !r.ok() {
			break
		}
		b.values += in.values
		for _, depth := range in.labels {
			b.values += open[len(open)-1-int(depth)].values
		}
		switch in.op {
		case opBlock, opLoop, opIf:
			if open = append(open, block{r.pos, in.values}); len(open) > maxNesting {
				r.failf("more than %d nested blocks", maxNesting)
			}
		case opEnd:
			open = open[:len(open)-1]
		case opCall, opCallIndirect:
			b.calls = true
		case opLocalSet, opLocalTee:
			last := lastSet[in.local]
			b.merges += len(open) - sort.Search(len(open), func(i int) bool { return open[i].start >= last && i > 0 })
			lastSet[in.local] = r.pos
		}
	}
	r.finish()
	return b
}

// frameBytes estimates the native stack that a function needs. wazero gives each value that it
// spills a slot of its own, and it takes two instructions to make and use a value. Calls, blocks
// and branches make or use many at once, so their values count separately. Each block may also
// make a new value for every local that is set inside it; only deep nesting makes those outnumber
// the instructions. A function that calls nothing is free, since only one of them is on the stack.
func (b *body) frameBytes(params int, trusted bool) uint32 {
	if !b.calls {
		return 0
	}
	size := 256 + 8*(params+b.locals)
	if !trusted {
		size += 4*max(b.instructions, b.merges) + 8*b.values
	}
	return uint32(size)
}

// label is an open block. Its numbers are instructions run since the last step, on the longest path.
type label struct {
	entry int // to its start
	exit  int // to its end, by a branch
}

// appendBody appends the rewritten code of a function, whose results have the given block type.
func (w *rewriter) appendBody(out []byte, b *body, frame uint32, results []byte) []byte {
	out = w.appendEntry(append(out, b.declarations...), frame)
	if frame > 0 { // the block takes over the function's label, so that branches to it release the frame
		out = append(append(out, opBlock), results...)
	}
	r, run := b.code, 0
	labels := []label{{}}
	var in instruction
	for len(labels) > 0 {
		start := r.pos
		w.decode(&r, len(labels), &in)
		if in.op != opBlock && in.op != opLoop && in.op != opElse && in.op != opEnd {
			if run++; run > MaxRun {
				out, run = w.appendStep(out), 1
			}
		}
		switch {
		case in.shift != 0:
			out = w.appendCharge(out, in.shift)
		case in.op == opReturn:
			out = w.appendRelease(out, frame)
		}
		if in.op == opCall {
			out = appendU32(append(out, opCall), in.callee)
		} else {
			out = append(out, r.since(start)...)
		}
		if in.op == opLoop {
			out = w.appendStep(out)
		}
		labels, run = follow(labels, run, &in)
	}
	if frame > 0 {
		out = append(w.appendRelease(out, frame), opEnd)
	}
	return out
}

// follow returns the open blocks and the longest run after an instruction.
func follow(labels []label, run int, in *instruction) ([]label, int) {
	for _, depth := range in.labels { // a branch to a loop counts too, which errs on the safe side
		target := &labels[len(labels)-1-int(depth)]
		target.exit = max(target.exit, run)
	}
	top := &labels[len(labels)-1]
	switch in.op {
	case opBlock:
		return append(labels, label{}), run
	case opLoop:
		return append(labels, label{}), 0
	case opIf:
		return append(labels, label{entry: run, exit: run}), run
	case opElse:
		top.exit = max(top.exit, run)
		return labels, top.entry
	case opEnd:
		return labels[:len(labels)-1], max(run, top.exit)
	case opBr, opBrTable, opReturn, opUnreachable:
		return labels, 0
	}
	return labels, run
}

// appendAdjust appends: global = global op n.
func appendAdjust(out []byte, global uint32, op byte, n uint32) []byte {
	out = appendU32(append(out, opGlobalGet), global)
	out = appendSigned(append(out, opI64Const), n)
	return appendU32(append(out, op, opGlobalSet), global)
}

// appendCheck appends a call of Yield if the fuel is negative, or optionally the stack.
func (w *rewriter) appendCheck(out []byte, stackToo bool) []byte {
	w.counters++
	out = appendU32(append(out, opGlobalGet), w.fuel)
	if stackToo {
		out = append(appendU32(append(out, opGlobalGet), w.stack), opI64Or)
	}
	out = append(out, opI64Const, 0, opI64LtS, opIf, typeEmpty, opCall)
	return append(appendU32(out, uint32(w.imports)), opEnd)
}

func (w *rewriter) appendStep(out []byte) []byte {
	return w.appendCheck(appendAdjust(out, w.fuel, opI64Sub, 1), false)
}

func (w *rewriter) appendEntry(out []byte, frame uint32) []byte {
	if frame > 0 {
		out = appendAdjust(out, w.stack, opI64Sub, frame)
	}
	return w.appendCheck(appendAdjust(out, w.fuel, opI64Sub, 1), frame > 0)
}

func (w *rewriter) appendRelease(out []byte, frame uint32) []byte {
	if frame == 0 {
		return out
	}
	return appendAdjust(out, w.stack, opI64Add, frame)
}

// appendCharge charges for the length on top of the operand stack, and leaves it there.
func (w *rewriter) appendCharge(out []byte, shift byte) []byte {
	out = appendU32(append(out, opGlobalSet), w.length)
	out = appendU32(append(out, opGlobalGet), w.fuel)
	out = appendU32(append(out, opGlobalGet), w.length)
	out = appendU32(append(out, opI64ExtendU, opI64Const, shift, opI64ShrU, opI64Sub, opGlobalSet), w.fuel)
	return appendU32(append(w.appendCheck(out, false), opGlobalGet), w.length)
}
