package client

import (
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/starling-im/starling/wire"
)

// testingT is the part of *testing.T that a fakeCluster needs.
type testingT interface {
	Helper()
	Error(args ...any)
	Fatal(args ...any)
	Cleanup(func())
}

// panicT implements testingT for examples, which have no *testing.T.
type panicT struct{ cleanups []func() }

func (*panicT) Helper()            {}
func (*panicT) Error(args ...any)  { panic(fmt.Sprint(args...)) }
func (*panicT) Fatal(args ...any)  { panic(fmt.Sprint(args...)) }
func (t *panicT) Cleanup(f func()) { t.cleanups = append(t.cleanups, f) }

// StartFakeNode serves a fakeCluster over QUIC on loopback, because the SDK's tests must not
// import the server. The room "news" has three messages, and "staff" rejects all sends.
func StartFakeNode() (addr string, roots *x509.CertPool, stop func()) {
	t := new(panicT)
	w := newFakeCluster(t)
	w.addMessages("news", "first", "second", "third")
	w.publish = func(p *wire.Publish) (*wire.Error, cut) {
		if p.Room == "staff" {
			return wire.Errorf(wire.CodeNotMember, "only members can send"), cutNot
		}
		return nil, cutNot
	}
	cert, roots := certificate(t)
	return w.listen(cert).addr, roots, func() {
		for _, cleanup := range slices.Backward(t.cleanups) {
			cleanup()
		}
	}
}
