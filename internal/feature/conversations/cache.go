package conversations

import (
	"maps"
	"sync"
)

// cache has two generations. A used value moves to the young one, which replaces the old one when it
// has half of maxBytes, or when age is called.
type cache[K comparable, V any] struct {
	maxBytes int

	mu         sync.Mutex
	young, old map[K]sized[V]
	bytes      int // of young
}

type sized[V any] struct {
	value V
	bytes int
}

// slotBytes estimates a key and its place in a map.
const slotBytes = 160

func (c *cache[K, V]) get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.young[key]
	if !ok {
		if v, ok = c.old[key]; ok {
			c.store(key, v)
		}
	}
	return v.value, ok
}

func (c *cache[K, V]) put(key K, value V, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.store(key, sized[V]{value, bytes + slotBytes})
}

func (c *cache[K, V]) store(key K, v sized[V]) {
	if c.bytes >= c.maxBytes/2 {
		c.young, c.old, c.bytes = nil, c.young, 0
	}
	if c.young == nil {
		c.young = map[K]sized[V]{}
	}
	c.bytes += v.bytes - c.young[key].bytes
	c.young[key] = v
	delete(c.old, key)
}

func (c *cache[K, V]) age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young, c.old, c.bytes = nil, c.young, 0
}

func (c *cache[K, V]) delete(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes -= c.young[key].bytes
	delete(c.young, key)
	delete(c.old, key)
}

func (c *cache[K, V]) deleteIf(match func(K) bool) {
	c.deleteFunc(func(key K, _ V) bool { return match(key) })
}

func (c *cache[K, V]) deleteFunc(match func(K, V) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, generation := range [...]map[K]sized[V]{c.young, c.old} {
		maps.DeleteFunc(generation, func(key K, v sized[V]) bool { return match(key, v.value) })
	}
}
