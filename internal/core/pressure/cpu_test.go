package pressure

import (
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// machine models two processors on which entries cost more the shorter the window is.
type machine struct {
	baseUse  atomic.Int32 // percent that no window saves
	isShared bool         // other processes cause two thirds of the use
}

func (c *machine) start(t *testing.T) *Monitor {
	var m *Monitor
	var busy time.Duration
	start, last := time.Now(), time.Now()
	m = New(Config{
		LimitSends: func(int) {}, Delay: func() time.Duration { return 0 },
		Sends: func() uint64 { return uint64(time.Since(start).Milliseconds()) },
		CPUTime: func() CPUTime {
			base := float64(c.baseUse.Load()) / 100
			entries := 2 * base * float64(time.Millisecond) / float64(max(2*time.Millisecond, m.CommitWindow()))
			busy, last = busy+time.Duration(min(1, base+entries)*float64(time.Since(last))), time.Now()
			if !c.isShared {
				return CPUTime{Process: busy}
			}
			const tick = 5 * time.Millisecond
			return CPUTime{Process: busy / 3, MachineBusy: uint64(busy / tick), MachineTotal: uint64(time.Since(start) / tick)}
		},
	})
	go func() { _ = m.Run(t.Context()) }()
	return m
}

func TestWindowFollowsCPUUse(t *testing.T) {
	for _, isShared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := &machine{isShared: isShared}
			m := c.start(t)
			time.Sleep(time.Second)
			for _, step := range []struct {
				baseUse     int32
				least, most time.Duration
			}{
				{30, 0, 0},
				{60, 3 * time.Millisecond, 6 * time.Millisecond},
				{95, 12 * time.Millisecond, fullWindow},
				{30, 0, 0},
			} {
				c.baseUse.Store(step.baseUse)
				time.Sleep(1200 * time.Millisecond)
				for range 100 {
					if got := m.CommitWindow(); got < step.least || got > step.most {
						t.Fatalf("shared: %v; the window is %v, want %+v", isShared, got, step)
					}
					time.Sleep(useInterval)
				}
			}
		})
	}
}

func TestLastingQueueRaisesTheWindowAtAnyUse(t *testing.T) {
	m := New(Config{LimitSends: func(int) {}, CPUTime: func() CPUTime { return CPUTime{} }})
	for level, want := range map[int32]time.Duration{0: 0, batchLevel: 0, highLevel: maxWindow} {
		if m.setLevel(level, 1000, 1000); m.CommitWindow() != want {
			t.Errorf("at level %d, the window is %v, want %v", level, m.CommitWindow(), want)
		}
	}
}

func TestParseTicks(t *testing.T) {
	for stat, want := range map[string][2]uint64{
		"cpu  100 20 30 400 5 6 7 80 9 0\ncpu0 1 1 1 1 1 1 1 1 1 1\n": {143, 568},
		"cpu  100 20 30 400\n":      {},
		"cpu  100 x 30 400 5 6 7\n": {},
		"":                          {},
	} {
		if busy, total := parseTicks(strings.NewReader(stat)); [2]uint64{busy, total} != want {
			t.Errorf("%q gives %d of %d ticks, want %v", stat, busy, total, want)
		}
	}
}

func TestProcessTimeIsPerProcessor(t *testing.T) {
	if got := ReadCPUTime(time.Duration(runtime.GOMAXPROCS(0)) * time.Second); got.Process != time.Second {
		t.Errorf("the reading is %+v", got)
	}
}
