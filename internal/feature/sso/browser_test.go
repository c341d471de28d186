package sso

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/peerop"
)

// slowProvider refuses each code after a second.
type slowProvider struct{}

func (slowProvider) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(time.Second)
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprint(w, `{"error":"invalid_grant"}`)
	return w.Result(), nil
}

func TestBusyAddressDelaysOnlyItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Service{cfg: Config{Log: slog.New(slog.DiscardHandler)}}
		login := peerop.LoginArgs{App: "demo", Origin: "https://chat.test", Secret: "s"}
		p := &provider{client: &http.Client{Transport: slowProvider{}}, logins: make(chan struct{}, maxConcurrentLogins)}
		p.URLs, p.remote = []string{login.Origin}, p.Endpoints.NewProvider(t.Context())
		reachesProvider := func(from string) bool {
			state := derive(login, "state")
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/?code=c&state="+state, nil)
			r.RemoteAddr = from
			r.AddCookie(&http.Cookie{Name: cookiePrefix + state, Value: "secret=s&origin=" + login.Origin})
			s.serve(w, r, login.App, "callback", func(ctx context.Context, a peerop.LoginArgs, _ string) (string, error) {
				_, _, err := p.redeem(ctx, a)
				return "", err
			})
			return strings.Contains(w.Body.String(), "invalid_grant")
		}
		var all sync.WaitGroup
		defer all.Wait()
		for i := range 1000 {
			all.Go(func() { reachesProvider(fmt.Sprintf("[2001:db8::%x]:1", i)) })
		}
		synctest.Wait()
		for port := range 100 {
			all.Go(func() {
				if !reachesProvider(fmt.Sprint("192.0.2.1:", port)) {
					t.Error("a person in an office was turned away")
				}
			})
		}
		synctest.Wait()
		if start := time.Now(); !reachesProvider("192.0.2.2:1") || time.Since(start) > time.Second {
			t.Errorf("a login from a third address failed or waited: it took %v", time.Since(start))
		}
	})
}
