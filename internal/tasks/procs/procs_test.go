package procs

import (
	"runtime"
	"testing"
)

func TestCountOutlastsReduce(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	runtime.SetDefaultGOMAXPROCS()
	machine := runtime.GOMAXPROCS(7)
	Reduce()
	Reduce()
	if running := runtime.GOMAXPROCS(0); running != 1 || Count() != 7 || !Reduced() {
		t.Errorf("reduced: %t, runs on %d of %d processors", Reduced(), running, Count())
	}
	Restore()
	if running := runtime.GOMAXPROCS(0); running != machine || Count() != machine || Reduced() {
		t.Errorf("restored: reduced %t, runs on %d of %d processors, want %d", Reduced(), running, Count(), machine)
	}
}
