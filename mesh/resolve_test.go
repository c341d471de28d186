package mesh

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"golang.org/x/net/dns/dnsmessage"

	"github.com/starling-im/starling/internal/testkit/egress"
)

// A canceled lookup is not cached as a failure.
func TestResolveCancelled(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	r := new(resolver)
	_, _ = r.resolve(cancelled, "localhost:1")
	if _, err := r.resolve(t.Context(), "localhost:1"); err != nil {
		t.Error(err)
	}
}

// SRV names resolve to node addresses.
func TestResolveService(t *testing.T) {
	server := serveDNS(t, map[string]dnsmessage.ResourceBody{
		"_starling._udp.mesh.test.": &dnsmessage.SRVResource{Port: 7400, Target: dnsmessage.MustNewName("fra-1.mesh.test.")},
		"fra-1.mesh.test.":          &dnsmessage.AResource{A: [4]byte{192, 0, 2, 7}},
	})
	r := &resolver{dns: net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", server)
	}}}
	for name, want := range map[string]string{"_starling._udp.mesh.test": "192.0.2.7:7400", "fra-1.mesh.test:5": "192.0.2.7:5"} {
		if at, err := r.resolve(t.Context(), name); err != nil || at.String() != want {
			t.Errorf("%s is at %v, %v, want %s", name, at, err, want)
		}
	}
	if at, err := r.resolve(t.Context(), "_starling._udp.nowhere.test"); err == nil {
		t.Errorf("an unknown service resolved to %v", at)
	}
}

// The resolver's dialer only records, so this test sends no query even if it fails.
func TestResolveWithoutDNS(t *testing.T) {
	r := &resolver{noDNS: true, dns: net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		t.Error("the resolver dialed a DNS server")
		return nil, errors.New("recorded")
	}}}
	for _, name := range []string{"_starling._udp.mesh.test", "fra-1.mesh.test:5"} {
		if _, err := r.resolve(t.Context(), name); !errors.Is(err, egress.ErrRefused) || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if host, err := r.host(t.Context(), addrA); host != addrA || err != nil {
		t.Errorf("%s became %q, %v", addrA, host, err)
	}
}

// serveDNS starts a DNS server for records and returns its address.
func serveDNS(t *testing.T, records map[string]dnsmessage.ResourceBody) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go func() {
		buf := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			var m dnsmessage.Message
			if m.Unpack(buf[:n]) != nil || len(m.Questions) == 0 {
				continue
			}
			m.Response, m.Authoritative, m.Additionals = true, true, nil
			q := m.Questions[0]
			body := records[q.Name.String()]
			switch body.(type) {
			case nil:
				m.RCode = dnsmessage.RCodeNameError
			case *dnsmessage.SRVResource:
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Type: dnsmessage.TypeSRV, Class: q.Class}, Body: body}}
			case *dnsmessage.AResource:
				if q.Type == dnsmessage.TypeA {
					m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Type: dnsmessage.TypeA, Class: q.Class}, Body: body}}
				}
			}
			if answer, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(answer, from)
			}
		}
	}()
	return conn.LocalAddr().String()
}
