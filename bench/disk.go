package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// diskMeter measures the bytes that processes write to storage during the counted interval.
type diskMeter struct {
	pids     []int
	from, to int64
	unknown  bool
}

// take reads the counters at the start or the end of the interval.
func (m *diskMeter) take(start bool) {
	var sum int64
	for _, pid := range m.pids {
		n, ok := bytesWritten(pid)
		sum, m.unknown = sum+n, m.unknown || !ok
	}
	if start {
		m.from = sum
	} else {
		m.to = sum
	}
}

// perMessage returns the bytes per message and process, or nil if the system does not report them.
func (m *diskMeter) perMessage(messages int) *float64 {
	if m.unknown || messages == 0 {
		return nil
	}
	bytes := float64(m.to-m.from) / float64(messages) / float64(len(m.pids))
	return &bytes
}

// bytesWritten returns write_bytes of /proc/PID/io. Linux counts a page each time that it becomes
// dirty, so a sync of a few bytes counts as a whole page, as it does for the disk.
func bytesWritten(pid int) (n int64, ok bool) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, false
	}
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, "write_bytes:"); found {
			n, err = strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}
