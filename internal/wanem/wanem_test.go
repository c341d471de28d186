package wanem

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/geo"
)

// recorder is a socket that only records what is written to it.
type recorder struct {
	net.PacketConn
	written chan string
}

func (r recorder) WriteTo(b []byte, _ net.Addr) (int, error) {
	r.written <- string(b)
	return len(b), nil
}

func (recorder) Close() error { return nil }

func TestOnlyOtherRegionsAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		socket := recorder{written: make(chan string, 4)}
		c := Wrap(socket, "fra", []Peer{{"fra", "127.0.0.1:1"}, {"sin", "127.0.0.1:2"}, {"unmeasured", "127.0.0.1:3"}})
		defer c.Close()
		start := time.Now()
		buf := make([]byte, 1) // reused, as QUIC reuses its buffers
		for i, port := range []int{2, 2, 1, 3} {
			buf[0] = byte('a' + i)
			if _, err := c.WriteTo(buf, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port}); err != nil {
				t.Fatal(err)
			}
		}
		rtt, _ := geo.Pops().RTT("fra", "sin")
		for _, want := range []struct {
			data  string
			delay time.Duration
		}{{"c", 0}, {"d", 0}, {"a", rtt / 2}, {"b", rtt / 2}} {
			if got := <-socket.written; got != want.data || time.Since(start) != want.delay {
				t.Errorf("got %q after %v, want %q after %v", got, time.Since(start), want.data, want.delay)
			}
		}
	})
}
