package turnrelay

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
)

func (f *fixture) listen(call, user string) (*Endpoint, *device) {
	e, err := f.Listen(Grant{App: "app", Call: call, User: user})
	check(f.t, "listen", err, nil)
	addr := e.LocalAddr().(*net.UDPAddr)
	return e, &device{f: f, conn: e, relayed: peer{IP: addr.IP, Port: addr.Port}}
}

func TestEndpointReachesOnlyItsCall(t *testing.T) {
	overBothTransports(t, func(t *testing.T, f *fixture) {
		e, node := f.listen("1", "alice")
		alice, bob := f.join("app/1/alice"), f.join("app/2/bob")
		bob.write(indication(node.relayed, "other"))
		bob.read()
		alice.write(indication(node.relayed, "media"))
		p := make([]byte, 100)
		n, from, err := e.ReadFrom(p)
		check(t, "read", err, nil)
		check(t, "payload", string(p[:n]), "media")
		for _, to := range []net.Addr{from, &net.UDPAddr{IP: bob.relayed.IP, Port: bob.relayed.Port}} {
			_, err = e.WriteTo([]byte("answer"), to)
			check(t, "write", err, nil)
		}
		check(t, "answer", strings.Contains(string(alice.read()), "answer"), true)
		check(t, "bytes for another call", len(bob.read()), 0)

		f.Close(func(g Grant) bool { return g.User == "alice" })
		<-e.Done()
		_, _, readErr := e.ReadFrom(p)
		_, writeErr := e.WriteTo(p, from)
		check(t, "closed", errors.Is(readErr, net.ErrClosed) && errors.Is(writeErr, net.ErrClosed), true)
		synctest.Wait()
		check(t, "usage in both directions", f.usage.Load(), int64(len("media")+len("answer")))
	})
}

func TestEndpointsCountAsAllocations(t *testing.T) {
	over(t, "udp", func(t *testing.T, f *fixture) {
		var last *Endpoint
		for range MaxUserAllocations {
			last, _ = f.listen("1", "alice")
		}
		_, err := f.Listen(Grant{App: "app", Call: "2", User: "alice"})
		check(t, "one more", err, ErrFull)
		check(t, "close", last.Close(), nil)
		f.listen("2", "alice")
	})
}
