package mesh

import (
	"crypto/rand"
	"crypto/tls"
	"strings"
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// processPrefix begins the announcement of a process. A dialer offers that as a further ALPN
	// protocol, and a listener appends it to its welcome. Older releases ignore both.
	processPrefix = "process/1/"
	// processIDBytes is the length of an ID, and maxProcessBytes limits an announcement.
	processIDBytes, maxProcessBytes = 20, 128
	// runRecordVersion is the first word of a RunRecord.
	runRecordVersion = "1"
)

// A process is one run of a node. It has no ID if its release announces none.
type process struct {
	id       string
	previous string    // the ID of the process that used its data folder before
	alive    time.Time // its handshake proves that it still ran after this time
}

// newProcess also reports whether the node last ran at another address.
func newProcess(cfg Config) (p process, moved bool) {
	p.id = rand.Text()[:processIDBytes]
	if last := strings.Fields(cfg.LastRun); len(last) >= 2 && last[0] == runRecordVersion && len(last[1]) == processIDBytes {
		p.previous, moved = last[1], len(last) == 3 && last[2] != cfg.Advertise
	}
	return p, moved
}

// RunRecord returns the text to store with the node's data, for Config.LastRun of its next start.
func (m *Mesh) RunRecord() string {
	return runRecordVersion + " " + m.process.id + " " + m.cfg.Advertise + "\n"
}

func (p process) announce() string { return processPrefix + p.id + "/" + p.previous }

// parseProcess reads an announcement, from a handshake that began at alive.
func parseProcess(text string, alive time.Time) process {
	ids, ok := strings.CutPrefix(text, processPrefix)
	id, previous, _ := strings.Cut(ids, "/")
	if !ok || len(id) != processIDBytes || len(text) > maxProcessBytes {
		return process{alive: alive}
	}
	return process{id: id, previous: previous, alive: alive}
}

// follows reports whether p started from data that q had used. If q still runs, p has a copy.
func (p process) follows(q process) bool { return q.id != "" && p.previous == q.id }

// processOf returns the process at the other end of a connection between nodes.
func (m *Mesh) processOf(conn *quic.Conn) process {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a, ok := conn.Context().Value(attemptKey{}).(*attempt); ok {
		return a.process
	}
	return process{}
}

// recordProcess records the process that a dialer announces.
func (m *Mesh) recordProcess(hello *tls.ClientHelloInfo) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if a, ok := hello.Context().Value(attemptKey{}).(*attempt); ok {
		a.node, a.process = true, process{alive: time.Now()}
		if len(hello.SupportedProtos) > 1 {
			a.process = parseProcess(hello.SupportedProtos[1], time.Now())
		}
	}
}
