package nodecmd

import (
	"time"
)

// brokenWithin is how long a node whose disk has failed may take to end by itself.
const brokenWithin = 3 * time.Second

// forcedExit is the last resort for a node that does not stop after its disk has failed, for
// example because a system call on that disk never returns.
type forcedExit chan error

func newForcedExit() forcedExit { return make(forcedExit, 2) } // neither sender waits

// diskFailed makes wait return err after brokenWithin. It is called at most once.
func (f forcedExit) diskFailed(err error) { time.AfterFunc(brokenWithin, func() { f <- err }) }

// wait returns the result of run, or the disk's error if run does not return in time.
func (f forcedExit) wait(run func() error) error {
	go func() { f <- run() }()
	return <-f
}
