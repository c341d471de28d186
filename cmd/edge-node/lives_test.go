package main

import (
	"bytes"
	"strconv"
	"strings"
	"sync"
)

// lives learns from what dev says how the processes of its nodes end and begin.
// It is written to, and keeps no more than the last half of a line.
type lives struct {
	mu    sync.Mutex
	rest  []byte
	pids  map[string]int // of those that run again; 0 = it has ended
	begun map[string]int // how often a node has begun again
	ended map[string]int
	//lint:ignore U1000 only tests with the tag e2e use it
	struck map[string]int // how often a test has ended it
	//lint:ignore U1000 only tests with the tag e2e use it
	mayEnd map[string]bool // nodes that may end however often
	raced  bool            // the race detector has found something in a node
	panics []string
}

func (l *lives) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rest = append(l.rest, p...)
	for {
		line, more, whole := bytes.Cut(l.rest, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		l.line(string(line))
		l.rest = more
	}
}

func (l *lives) line(line string) {
	if l.pids == nil {
		l.pids, l.begun, l.ended = map[string]int{}, map[string]int{}, map[string]int{}
	}
	node, what, _ := strings.Cut(strings.TrimPrefix(line, "["), "] ")
	if pid, ok := strings.CutPrefix(what, "restarted, pid "); ok {
		l.pids[node], _ = strconv.Atoi(pid)
		l.begun[node]++
	}
	l.raced = l.raced || strings.Contains(what, "WARNING: DATA RACE")
	if strings.HasPrefix(what, "panic: ") || strings.HasPrefix(what, "fatal error: ") {
		l.panics = append(l.panics, line)
	}
	if strings.HasPrefix(what, "exited (") {
		l.pids[node] = 0
		l.ended[node]++
	}
}
