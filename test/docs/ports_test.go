//go:build e2e && unix

package docs_test

import (
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"testing"
)

// firstPort is where the nodes of a guide begin to count.
const firstPort = 7400

// portsFrom puts other ports in place of those in a guide.
func portsFrom(first, n int) *strings.Replacer {
	var pairs []string
	for i := range n {
		pairs = append(pairs, strconv.Itoa(firstPort+i), strconv.Itoa(first+i))
	}
	return strings.NewReplacer(pairs...)
}

// freePorts finds n ports in a row that are free on UDP and TCP, and stay so: neither outgoing connections
// nor nodes that may take any get them.
func freePorts(t *testing.T, n int) (first, count int) {
	t.Helper()
	for range 100 {
		if first = 30_000 + rand.IntN(2_700); allFree(first, n) {
			return first, n
		}
	}
	t.Fatalf("no %d free ports in a row", n)
	return 0, 0
}

func allFree(first, n int) bool {
	for i := range n {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(first+i))
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return false
		}
		defer l.Close()
		p, err := net.ListenPacket("udp", addr)
		if err != nil {
			return false
		}
		defer p.Close()
	}
	return true
}
