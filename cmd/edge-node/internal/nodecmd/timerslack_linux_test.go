package nodecmd

import (
	"runtime"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestTimerSlackComesAndGoes(t *testing.T) {
	usual, relaxTimers := timerSlack(), timerRelaxer()
	relaxed := usual
	if _, _, errno := syscall.AllThreadsSyscall(syscall.SYS_GETPID, 0, 0, 0); errno == 0 && usual == kernelTimerSlack {
		relaxed = quietTimerSlack
	}
	set := func(relax bool) {
		for !relaxTimers(relax) {
			runtime.Gosched()
		}
	}
	set(true)
	quiet := timerSlack()
	timerRelaxer()(false) // this one takes the slack for an operator's
	kept := timerSlack()
	set(false)
	if quiet != relaxed || kept != relaxed || timerSlack() != usual {
		t.Errorf("the slack was %v, %v and %v, want %v twice and %v", quiet, kept, timerSlack(), relaxed, usual)
	}
}

func TestWaitsForDisk(t *testing.T) {
	for stat, want := range map[string]bool{"8 (node) D 1": true, "8 (node) R 1": false, "8 (a) D b) S 1": false, "": false} {
		threads := fstest.MapFS{"7/stat": {Data: []byte("7 (node) S 1")}, "8/stat": {Data: []byte(stat)}}
		if waitsForDisk(threads) != want {
			t.Errorf("%q: want %t", stat, want)
		}
	}
}
