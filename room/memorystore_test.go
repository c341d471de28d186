package room

import (
	"bytes"
	"slices"
	"strings"
)

// memory is an in-memory Store. It overwrites returned values at the next call, as Reader allows.
type memory struct {
	data map[string][]byte
	keys map[string][]string // of each room in each table, sorted
	sets int                 // the number of Set calls
	out  []byte
}

func newMemory() *memory { return &memory{data: map[string][]byte{}, keys: map[string][]string{}} }

// roomPrefix returns the table, app and room of a key.
func roomPrefix(key string) string {
	app := strings.IndexByte(key, 0)
	room := strings.IndexByte(key[app+1:], 0)
	if app < 0 || room < 0 {
		return key[:1]
	}
	return key[:app+room+2]
}

func (m *memory) lend(v []byte) []byte {
	for i := range m.out {
		m.out[i] = 0xee
	}
	m.out = bytes.Clone(v)
	return m.out
}

func (m *memory) Get(key []byte) ([]byte, bool) {
	v, ok := m.data[string(key)]
	return m.lend(v), ok
}

// between returns the keys of a range, sorted.
func (m *memory) between(from, to string) []string {
	if on := roomPrefix(from); len(on) > 1 && to <= string(prefixEnd([]byte(on))) {
		keys := m.keys[on]
		first, _ := slices.BinarySearch(keys, from)
		last, _ := slices.BinarySearch(keys, to)
		return slices.Clone(keys[first:max(first, last)])
	}
	var keys []string
	for k := range m.data {
		if k >= from && k < to {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

func (m *memory) Scan(from, to []byte, fn func(key, value []byte) bool) {
	for _, k := range m.between(string(from), string(to)) {
		if !fn([]byte(k), m.lend(m.data[k])) {
			return
		}
	}
}

func (m *memory) Last(from, to []byte) (last []byte, ok bool) {
	keys := m.between(string(from), string(to))
	if len(keys) == 0 {
		return nil, false
	}
	return []byte(keys[len(keys)-1]), true
}

func (m *memory) Set(key, value []byte) {
	m.sets++
	k := string(key)
	if _, ok := m.data[k]; !ok {
		on := roomPrefix(k)
		i, _ := slices.BinarySearch(m.keys[on], k)
		m.keys[on] = slices.Insert(m.keys[on], i, k)
	}
	m.data[k] = bytes.Clone(value)
}

func (m *memory) Delete(key []byte) {
	k := string(key)
	if _, ok := m.data[k]; ok {
		on := roomPrefix(k)
		i, _ := slices.BinarySearch(m.keys[on], k)
		m.keys[on] = slices.Delete(m.keys[on], i, i+1)
		delete(m.data, k)
	}
}

// clone returns a deep copy of m.
func (m *memory) clone() *memory {
	is := newMemory()
	for on, keys := range m.keys {
		is.keys[on] = slices.Clone(keys)
	}
	for k, v := range m.data {
		is.data[k] = bytes.Clone(v)
	}
	return is
}

// readOnlyMemory reads a memory without copying values. It must not be used during writes.
type readOnlyMemory struct{ *memory }

func (s readOnlyMemory) Get(key []byte) ([]byte, bool) {
	v, ok := s.data[string(key)]
	return v, ok
}

func (s readOnlyMemory) Scan(from, to []byte, fn func(key, value []byte) bool) {
	for _, k := range s.between(string(from), string(to)) {
		if !fn([]byte(k), s.data[k]) {
			return
		}
	}
}
