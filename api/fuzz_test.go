package api

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/starling-im/starling/wire"
)

// nobody is a caller whose requests all fail, if they can be sent.
type nobody struct{ t *testing.T }

func (n nobody) Ask(_ context.Context, request *wire.Frame) (*wire.Frame, error) {
	if _, err := request.MarshalVT(); err != nil {
		n.t.Errorf("%v cannot be sent: %v", request, err)
	}
	return nil, wire.Errorf(wire.CodeNotFound, "nothing is there")
}

func (n nobody) AskAll(ctx context.Context, requests []*wire.Frame) ([]*wire.Frame, []error) {
	errs := make([]error, len(requests))
	for i, r := range requests {
		_, errs[i] = n.Ask(ctx, r)
	}
	return make([]*wire.Frame, len(requests)), errs
}

func (n nobody) EraseApp(context.Context, string) error {
	return wire.Errorf(wire.CodeNotFound, "no app is there")
}

// FuzzCall has a backend call any function with anything: it is told what is wrong with that, and never
// that something is wrong with the node.
func FuzzCall(f *testing.F) {
	calls := paths()
	for i := range calls {
		f.Add(uint8(i), true, []byte(`{"room":"team","user":"alice","seq":"1","messages":[{"user":"bob","content":"hello","sentMs":"7"}]}`))
		f.Add(uint8(i), true, []byte(`{}`))
		f.Add(uint8(i), false, []byte("\x0a\x04team\x12\x05alice\x18\x01"))
	}
	var caller nobody
	h := New(func(string) (Caller, error) { return caller, nil }) // costs far more than a call
	f.Fuzz(func(t *testing.T, n uint8, readable bool, body []byte) {
		caller.t = t
		r := httptest.NewRequest(http.MethodPost, calls[int(n)%len(calls)], bytes.NewReader(body))
		r.Header.Set("Content-Type", map[bool]string{true: "application/json", false: "application/proto"}[readable])
		r.Header.Set("Authorization", "Bearer x")
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, r); w.Code >= 500 {
			t.Errorf("%s with %q: %d %s", r.URL.Path, body, w.Code, w.Body)
		}
	})
}
