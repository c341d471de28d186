//go:build unix

package edge

import (
	"errors"
	"io"
	"net"
	"testing"

	"golang.org/x/time/rate"
)

// In a storm, no handshake starts for a connection that either end has closed.
func TestAbandonedHandshakeDoesNotStart(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	l := EagerListener(tcp).(bufferedListener)
	l.handshakes.normalRate = rate.NewLimiter(0, 0)
	for name, test := range map[string]struct {
		prepare func(client, node net.Conn)
		want    error
		unread  string
	}{
		"waiting": {prepare: func(_, _ net.Conn) {}},
		"with more data": {unread: "ab", prepare: func(client, node net.Conn) {
			_, _ = client.Write([]byte("-ab"))
			_, _ = node.Read(make([]byte, 1))
		}},
		"left": {want: errAbandoned, prepare: func(client, node net.Conn) {
			_ = client.Close()
			_, _ = io.ReadAll(node) // waits until the node can know
		}},
		"evicted": {want: errAbandoned, prepare: func(_, node net.Conn) { _ = node.(*bufferedConn).Conn.Close() }},
	} {
		client, err := net.Dial("tcp", tcp.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		node, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		test.prepare(client, node)
		if _, err := Handshake(node); !errors.Is(err, test.want) {
			t.Errorf("%s: Handshake = %v, want %v", name, err, test.want)
		}
		_ = client.Close()
		if rest, _ := io.ReadAll(node); string(rest) != test.unread {
			t.Errorf("%s: the unread data is %q, want %q", name, rest, test.unread)
		}
		_ = node.Close()
		if len(l.handshakes.slots) > 0 {
			t.Fatalf("%s: the slot is not free", name)
		}
	}
}
