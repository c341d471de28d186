package inbound

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestResponsesCannotActForTheOrigin(t *testing.T) {
	const plain = "text/plain; charset=utf-8"
	for given, want := range map[string]string{
		"text/html": plain, "image/svg+xml": plain, "text/javascript": plain, "text/css": plain, "": plain, "text/plain, text/html": plain,
		`text/plain; charset="x,text/html"`: plain, "Application/JSON; a=b": "application/json", "text/xml": "text/xml",
	} {
		headers := map[string]string{"Content-Type": given, "Retry-After": "1"}
		for _, name := range strings.Fields("Set-Cookie Clear-Site-Data Service-Worker-Allowed Alt-Svc Refresh Location X-Accel-Redirect Content-Security-Policy Cache-Control WWW-Authenticate") {
			headers[name] = "unsafe"
		}
		output, _ := json.Marshal(Response{Status: 200, Headers: headers, Body: []byte("<html>")})
		response, _, err := ParseResponse(output)
		w := httptest.NewRecorder()
		response.write(w)
		h := w.Header()
		if err != nil || h.Get("Content-Type") != want || h.Get("Retry-After") != "1" || strings.Contains(fmt.Sprint(h), "unsafe") ||
			!strings.HasPrefix(h.Get("Content-Security-Policy"), "sandbox;") || (h.Get("Content-Disposition") != "") != (want == "text/xml") {
			t.Errorf("%q: got %v, %v", given, h, err)
		}
	}
	for _, output := range []string{``, `{}`, `{"status":101}`, `{"status":302}`, `{"status":200,"base64":"` + strings.Repeat("AAAA", MaxBodyBytes/3+1) + `"}`} {
		if _, _, err := ParseResponse([]byte(output)); err == nil {
			t.Errorf("%.30q was accepted", output)
		}
	}
}

func TestAVisitorsCredentialsAreRemoved(t *testing.T) {
	r := httptest.NewRequest("GET", "/", nil)
	r.Header = http.Header{"Cookie": {"a"}, "X-Forwarded-Access-Token": {"b"}, "Authorization": {"Basic c"}}
	for _, name := range []string{"Remote-User", "X-Authentik-Jwt", "X-MS-Client-Principal"} {
		r.Header.Set(name, "d")
	}
	if got := requestOf(r, nil).Headers; !maps.Equal(got, map[string]string{"authorization": "Basic c"}) {
		t.Errorf("a server's request has %v", got)
	}
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	if got := requestOf(r, nil).Headers; got["authorization"] != "" {
		t.Errorf("a browser's request has %v", got)
	}
}

func TestLimitsOfAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Handler{Run: func(_ context.Context, c Call) (Response, bool, error) {
			time.Sleep(time.Duration(len(c.Request.Body)))
			return Response{Status: http.StatusOK}, false, nil
		}}
		expect := func(size, status int) {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest("POST", "/", io.MultiReader(strings.NewReader(strings.Repeat("x", size))))) // of unknown length
			if w.Code != status {
				t.Errorf("%d bytes: got %d %s, want %d", size, w.Code, w.Body, status)
			}
		}
		expect(MaxBodyBytes+1, http.StatusRequestEntityTooLarge)
		for range maxAddressBytes / MaxBodyBytes {
			go expect(MaxBodyBytes, http.StatusOK)
		}
		synctest.Wait()
		expect(1, http.StatusServiceUnavailable)
		time.Sleep(time.Minute)
		for range addressBurst {
			expect(1, http.StatusOK)
		}
		expect(1, http.StatusTooManyRequests)
	})
}
