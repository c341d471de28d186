package nodecmd

import (
	"time"
)

// diskFailureGrace is how long a node may take to stop after its disk has failed.
const diskFailureGrace = 3 * time.Second

// forcedExit is the last resort for a node that does not stop after its disk has failed, for
// example because a system call on that disk never returns.
type forcedExit chan error

func newForcedExit() forcedExit { return make(forcedExit, 2) } // neither sender blocks

// diskFailed makes wait return err after diskFailureGrace. It is called at most once.
func (f forcedExit) diskFailed(err error) { time.AfterFunc(diskFailureGrace, func() { f <- err }) }

// wait returns the result of run, or the disk's error if run does not return in time.
func (f forcedExit) wait(run func() error) error {
	go func() { f <- run() }()
	return <-f
}
