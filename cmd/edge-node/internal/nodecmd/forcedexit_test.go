package nodecmd

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestForcedExit(t *testing.T) {
	errDisk, errRun := errors.New("disk failed"), errors.New("node stopped")
	for name, x := range map[string]struct {
		diskFails   bool
		runs, takes time.Duration
		want        error
	}{
		"stuck after a disk failure": {true, time.Hour, 3 * time.Second, errDisk},
		"stops after a disk failure": {true, time.Second, time.Second, errRun},
		"healthy disk":               {false, time.Hour, time.Hour, errRun},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				exit, began := newForcedExit(), time.Now()
				err := exit.wait(func() error {
					if x.diskFails {
						exit.diskFailed(errDisk)
					}
					time.Sleep(x.runs)
					return errRun
				})
				if took := time.Since(began); !errors.Is(err, x.want) || took != x.takes {
					t.Errorf("%v after %v, want %v after %v", err, took, x.want, x.takes)
				}
				time.Sleep(x.runs) // lets a stuck run end
			})
		})
	}
}
