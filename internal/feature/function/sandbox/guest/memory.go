package guest

// memory is the linear memory of an instance. It implements experimental.LinearMemory.
type memory struct {
	instance *Instance
	data     []byte // at least size bytes
	size     int
}

// Reallocate grows the memory to size bytes.
func (m *memory) Reallocate(size uint64) []byte {
	in := m.instance
	if size > MaxMemoryBytes {
		if !in.program.script {
			in.stop(errOutOfMemory)
		}
		in.memoryRefused = true // QuickJS then throws, which tells the source line
		return nil
	}
	in.take(int(size) - m.size)
	data, err := growPages(m.data, int(size))
	if err != nil {
		in.stop(Errorf(Unavailable, "cannot allocate memory for a function: %v", err))
	}
	m.data, m.size = data, int(size)
	return data[:size:size]
}

// Free releases the memory. It may be called again.
func (m *memory) Free() {
	if m.data != nil {
		freePages(m.data)
	}
	m.data, m.size = nil, 0
}
