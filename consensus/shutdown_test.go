package consensus

import (
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
)

// pausedMetric holds Raft's metrics goroutine just before it reads the oldest entry.
type pausedMetric struct {
	*logStore
	paused, resume chan struct{}
}

func (l pausedMetric) FirstIndex() (uint64, error) {
	if strings.Contains(string(debug.Stack()), "emitLogStoreMetrics") {
		select {
		case l.paused <- struct{}{}:
			<-l.resume
		case <-l.resume:
		}
	}
	return l.logStore.FirstIndex()
}

// A replica can catch up, and so restart Raft, while its group is being dropped.
func TestClosedGroupDoesNotRestartRaft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a")
		c.startAll(Group{ID: 1, Voters: []string{"a"}})
		defer c.stopAll()
		g := c.host("a").group(1)
		g.cancel()
		old := g.instance()
		if g.restartWith("", func() error { return nil }) || g.instance() != old {
			t.Error("a new Raft instance started, which nothing would stop")
		}
	})
}

// Pebble would panic if Raft's metrics goroutine reached it after Close.
func TestRaftDoesNotReadAClosedStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := Group{ID: 1, Voters: []string{"a"}}
		c := newCluster(t, nil, "a")
		c.startAll(one)
		c.leader(1)
		c.stop("a")
		c.startAll(one) // the oldest entry is now only on disk

		g := c.host("a").group(1)
		log := pausedMetric{g.logs, make(chan struct{}), make(chan struct{})}
		g.restarting.Lock()
		g.instance().stop()()
		err := g.runOn(log)
		g.restarting.Unlock()
		if err != nil {
			t.Fatal(err)
		}
		<-log.paused
		c.stopAll()
		close(log.resume)
		synctest.Wait()
	})
}
