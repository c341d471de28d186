package consensus

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"
)

// A trap runs a function once, on the goroutine that reaches a chosen failpoint.
type trap struct{ armed atomic.Pointer[armedTrap] }

type armedTrap struct {
	matches func(node string, p failpoint) bool
	crash   func()
}

// install returns config with the trap's failpoints.
func (x *trap) install(config func(*Config)) func(*Config) {
	return func(cfg *Config) {
		config(cfg)
		cfg.failpoints = func(p failpoint) {
			if a := x.armed.Load(); a != nil && a.matches(cfg.Node, p) && x.armed.CompareAndSwap(a, nil) {
				a.crash()
			}
		}
	}
}

// arm sets the trap. The returned function waits for the crash. If no node reaches the failpoint, it
// fails the test and crashes anyway, so that the test can end.
func (x *trap) arm(t *testing.T, name any, matches func(node string, p failpoint) bool, crash func()) (wait func()) {
	crashed := make(chan struct{})
	x.armed.Store(&armedTrap{matches, func() { crash(); close(crashed) }})
	return func() {
		select {
		case <-crashed:
		case <-time.After(5 * time.Second):
			t.Errorf("the failpoint was not reached: %v", name)
			if a := x.armed.Swap(nil); a != nil {
				a.crash()
			}
			<-crashed
		}
	}
}

// A crashPoint is a failpoint on the leader or on a follower.
type crashPoint struct {
	at     failpoint
	leader bool
	// inFlight requires a proposal that has no result yet.
	inFlight bool
}

func (p crashPoint) String() string {
	return fmt.Sprintf("%s (leader: %t, proposal in flight: %t)", p.at, p.leader, p.inFlight)
}

// commonCrashPoints are reached under load with quickSnapshots, also without syncs.
var commonCrashPoints = []crashPoint{
	{at: beforeAppend, leader: true, inFlight: true},
	{at: beforeAppend, inFlight: true},
	{at: afterAppend, inFlight: true},
	{at: afterApply, leader: true, inFlight: true},
	{at: afterApply},
	{at: beforeFlush, leader: true},
	{at: afterFlush, leader: true},
	{at: afterFlush},
	{at: beforeTruncate, leader: true},
	{at: afterTruncate, leader: true},
	{at: afterTruncate},
}

// allCrashPoints need syncs and quickFlushes.
var allCrashPoints = append([]crashPoint{
	{at: afterQueue, leader: true, inFlight: true},
	{at: betweenFlushTables, leader: true},
	{at: betweenFlushTables},
}, commonCrashPoints...)
