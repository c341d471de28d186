package pressure

import (
	"bufio"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/starling-im/starling/internal/tasks/procs"
)

const (
	// useInterval separates the readings of a busy node's CPU use.
	useInterval = 100 * time.Millisecond
	// useSmoothing is the time constant of their average. A longer window lowers the use, so an average that
	// followed single readings would oscillate.
	useSmoothing = 700 * time.Millisecond
	// spareUse is the share of the processors up to which commands do not wait. Above it, work begins to queue.
	spareUse = 0.7
)

// CPUTime is a reading of the counters from which the CPU use follows.
type CPUTime struct {
	// Process is the CPU time of this process, divided by the number of processors that it may use.
	Process time.Duration
	// MachineBusy and MachineTotal count the ticks of all processors. Both are 0 if they are unknown.
	MachineBusy, MachineTotal uint64
}

// ReadCPUTime completes the CPU time of this process to a CPUTime. Only Linux reports the machine's.
func ReadCPUTime(process time.Duration) CPUTime {
	t := CPUTime{Process: process / time.Duration(procs.Count())}
	if stat, err := os.Open("/proc/stat"); err == nil {
		defer stat.Close()
		t.MachineBusy, t.MachineTotal = parseTicks(stat)
	}
	return t
}

// parseTicks reads the first line of /proc/stat. Programs with a low priority give way to the node, so their
// time counts as idle.
func parseTicks(stat io.Reader) (busy, total uint64) {
	const nice, idle, ioWait, columns = 1, 3, 4, 7 // stolen time and guests' time follow
	line, _ := bufio.NewReaderSize(stat, 256).ReadString('\n')
	fields := strings.Fields(line)
	if len(fields) <= columns || fields[0] != "cpu" {
		return 0, 0
	}
	for column, field := range fields[1 : 1+columns] {
		ticks, err := strconv.ParseUint(field, 10, 64)
		if err != nil {
			return 0, 0
		}
		total += ticks
		if column != nice && column != idle && column != ioWait {
			busy += ticks
		}
	}
	return busy, total
}

// useMeter averages the use of the node's processors or of the machine's, whichever is higher. Nodes that
// share a machine can fill it although each uses little.
type useMeter struct {
	last CPUTime
	at   time.Time
	// shortage is 0 up to spareUse, and 1 if the processors are never idle.
	shortage float64
}

func (m *useMeter) update(t CPUTime, now time.Time) {
	if elapsed := now.Sub(m.at); !m.at.IsZero() {
		use := float64(t.Process-m.last.Process) / float64(elapsed)
		if m.last.MachineTotal > 0 && t.MachineTotal > m.last.MachineTotal && t.MachineBusy >= m.last.MachineBusy {
			use = max(use, float64(t.MachineBusy-m.last.MachineBusy)/float64(t.MachineTotal-m.last.MachineTotal))
		}
		kept := math.Exp(-float64(elapsed) / float64(useSmoothing))
		average := kept*m.shortage + (1-kept)*(use-spareUse)/(1-spareUse)
		m.shortage = min(max(average, 0), 1)
	}
	m.last, m.at = t, now
}

// windowShare returns the share of the longest commit window that suits the use. It rises slowly at first,
// because the first milliseconds save the most entries.
func (m *useMeter) windowShare() float64 { return m.shortage * m.shortage * m.shortage }
