package provider_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// overHTTP2 returns a world whose mocks are behind a real HTTP/2 server on loopback, and a
// count of its connections. before sees each request first, and reports whether it has answered.
func overHTTP2(t *testing.T, before func(http.ResponseWriter, *http.Request) bool) (*world, *atomic.Int32) {
	w, connections := &world{Providers: pushtest.New(), t: t}, new(atomic.Int32)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if !before(out, r) {
			w.ServeHTTP(out, r)
		}
	}))
	server.EnableHTTP2 = true
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	w.URL = "https://" + server.Listener.Addr().String()
	w.creds = w.Credentials()
	server.StartTLS()
	t.Cleanup(server.Close)
	shared := server.Client().Transport.(*http.Transport)
	w.sender = provider.NewSender(provider.Config{Transport: shared, NewTransport: func() http.RoundTripper {
		return &http.Transport{TLSClientConfig: shared.TLSClientConfig.Clone(), ForceAttemptHTTP2: true}
	}})
	t.Cleanup(w.sender.Close)
	return w, connections
}

func TestAPNsKeepsTeamsOnSeparateConnections(t *testing.T) {
	w, connections := overHTTP2(t, func(http.ResponseWriter, *http.Request) bool { return false })
	d, setup := w.NewDevice(provider.APNs), *w.Setup().APNs
	for range 3 {
		for _, setup.TeamID = range []string{"TEAMAAAAAA", "TEAMBBBBBB"} {
			w.creds.APNs = must(provider.NewAPNsKey(setup))
			w.expect(d, hello, provider.Sent, "")
		}
	}
	if n := connections.Load(); n != 2 {
		t.Errorf("%d connections for two teams", n)
	}
}

func TestAPNsReconnects(t *testing.T) {
	var goAway atomic.Bool
	hung := make(chan struct{})
	w, connections := overHTTP2(t, func(out http.ResponseWriter, r *http.Request) bool {
		if goAway.Swap(false) {
			out.Header().Set("Connection", "close") // the server sends GOAWAY
		}
		if strings.HasSuffix(r.URL.Path, strings.Repeat("00", 32)) {
			<-hung
		}
		return false
	})
	defer close(hung)
	d := w.NewDevice(provider.APNs)
	goAway.Store(true)
	w.expect(d, hello, provider.Sent, "")
	w.expect(d, hello, provider.Sent, "")
	before := connections.Load()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if r := w.sender.Send(ctx, w.creds, provider.Device{Provider: provider.APNs, Address: strings.Repeat("00", 32)}, hello); r.Outcome != provider.Retry {
		t.Errorf("a request without an answer: %+v", r)
	}
	if w.expect(d, hello, provider.Sent, ""); connections.Load() != before+1 {
		t.Error("the connection is still used after a request on it timed out")
	}
}

func TestRedirectsAndEndlessAnswers(t *testing.T) {
	var redirect atomic.Bool
	var requests atomic.Int32
	w, _ := overHTTP2(t, func(out http.ResponseWriter, r *http.Request) bool {
		if requests.Add(1); redirect.Load() {
			http.Redirect(out, r, "/elsewhere", http.StatusTemporaryRedirect)
			return true
		}
		out.WriteHeader(http.StatusBadRequest)
		for err := error(nil); err == nil; {
			_, err = out.Write(make([]byte, 4096))
		}
		return true
	})
	ctx, cancel := context.WithTimeout(t.Context(), provider.SendTimeout/2)
	defer cancel()
	for _, providerName := range providers {
		d := w.NewDevice(providerName)
		redirect.Store(true)
		w.expect(d, hello, provider.Rejected, "redirects are not followed")
		redirect.Store(false)
		if r := w.sender.Send(ctx, w.creds, d, hello); r.Outcome != provider.Rejected || ctx.Err() != nil {
			t.Errorf("%s: an endless answer gives %+v, %v", providerName, r, ctx.Err())
		}
	}
	if n := requests.Load(); n > 2*int32(len(providers)) {
		t.Errorf("%d requests", n)
	}
}
