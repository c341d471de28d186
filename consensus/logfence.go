package consensus

import (
	"sync"

	"github.com/hashicorp/raft"
)

// A fencedLog refuses to read entries once its Raft instance has shut down.
//
// Raft's Shutdown does not wait for the goroutine that reads the leader's oldest entry every
// 10 s for a metric, and Pebble panics if it is read after Close.
type fencedLog struct {
	raft.LogStore

	mu     sync.Mutex
	closed bool
	reads  sync.WaitGroup
}

func (l *fencedLog) GetLog(index uint64, to *raft.Log) error {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return raft.ErrRaftShutdown
	}
	l.reads.Add(1)
	l.mu.Unlock()
	defer l.reads.Done()
	return l.LogStore.GetLog(index, to)
}

// close waits for the reads in progress, and fails all later ones.
func (l *fencedLog) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.reads.Wait()
}
