package mesh

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/quic-go/quic-go"
)

const (
	// processFormat announces a process's ID, and its age in nanoseconds. A dialer offers it as a
	// further ALPN protocol, and a listener appends it to its welcome. Older releases ignore both.
	processFormat = "process/1/%x/%d"
	// maxProcessBytes limits an announcement.
	maxProcessBytes = 128
)

// A process is one run of a node. It has no ID if its release announces none.
type process struct {
	id      string    // the start by its own wall clock and a random number, 8 bytes each
	started time.Time // by the local monotonic clock, so that a wrong wall clock does not matter
	alive   time.Time // its handshake proves that it still ran after this time
}

func newProcess(wall time.Time) process {
	id := binary.BigEndian.AppendUint64(nil, uint64(wall.UnixNano()))
	return process{id: string(binary.BigEndian.AppendUint64(id, rand.Uint64())), started: time.Now()}
}

func (p process) announce() string { return fmt.Sprintf(processFormat, p.id, time.Since(p.started)) }

// parseProcess reads an announcement that has just arrived, in a handshake that began at alive.
func parseProcess(text string, alive time.Time) process {
	var id string
	var age time.Duration
	if _, err := fmt.Sscanf(text, processFormat, &id, &age); err != nil || age < 0 {
		return process{}
	}
	return process{id: id, started: time.Now().Add(-age), alive: alive}
}

// olderThan reports whether p is known to have started before q. An announcement can be late by a
// whole dial, so the IDs order closer starts: all nodes must reach the same result.
func (p process) olderThan(q process) bool {
	switch {
	case p.id == "" || q.id == "":
		return false
	case p.started.Sub(q.started).Abs() < dialTimeout:
		return p.id < q.id
	}
	return p.started.Before(q.started)
}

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
		if a.node = true; len(hello.SupportedProtos) > 1 {
			a.process = parseProcess(hello.SupportedProtos[1], time.Now())
		}
	}
}
