package tasks

import "sync"

// Batches collects items by key. One call of Run per key is under way at a time, and the items that
// arrive meanwhile share the next. The callers of Add must limit their number.
type Batches[K comparable, T any] struct {
	Go  func(func()) // starts a goroutine
	Run func(key K, batch []T)

	mu      sync.Mutex
	waiting map[K][]T // a key has an entry while its goroutine runs
}

// Add queues an item. It does not wait.
func (b *Batches[K, T]) Add(key K, item T) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting == nil {
		b.waiting = map[K][]T{}
	}
	waiting, running := b.waiting[key]
	b.waiting[key] = append(waiting, item)
	if running {
		return
	}
	b.Go(func() {
		for batch := b.take(key); len(batch) > 0; batch = b.take(key) {
			b.Run(key, batch)
		}
	})
}

func (b *Batches[K, T]) take(key K) []T {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch := b.waiting[key]
	b.waiting[key] = nil
	if len(batch) == 0 {
		delete(b.waiting, key)
	}
	return batch
}
