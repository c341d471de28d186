package consensus

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// After a disk failure, a Raft goroutine that cannot read an entry exits instead of panicking, so
// that the node can report the cause.
func TestRaftExitsWithoutPanicOnDiskFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a")
		h, err := c.open("a")
		if err != nil {
			t.Fatal(err)
		}
		logs := exitOnErrorLog{&logStore{s: h.s, group: 1}, h.s, new(atomic.Bool)}
		reads := func() (err error) {
			ended := make(chan struct{})
			err = errors.New("nothing was returned")
			go func() {
				defer close(ended)
				err = logs.GetLog(7, new(raft.Log))
			}()
			<-ended
			return err
		}
		logs.runs.Store(true)
		if err := reads(); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("an entry that is not there: %v", err)
		}
		broken := h.s.fail(errors.New("input/output error"))
		if err := reads(); err == nil || err.Error() != "nothing was returned" {
			t.Errorf("Raft reads %v", err)
		}
		logs.runs.Store(false) // the caller of NewRaft gets the error
		if err := reads(); !errors.Is(err, broken) {
			t.Errorf("a read during startup returned %v", err)
		}
		_ = h.Close()
	})
}
