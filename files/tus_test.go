package files

import (
	"net/http/httptest"
	"strings"
	"testing"
)

func TestTusCore(t *testing.T) {
	h := newFixture(t)
	id, url := h.upload("lobby", []byte("hello"))
	for _, x := range []struct {
		method, url, body string
		headers           []string
		status            int
		header, want      string
	}{
		{"OPTIONS", url, "", nil, 204, "Tus-Version", "1.0.0"},
		{"PATCH", url, "he", []string{tusHeader, "0.2.2", offsetName, "0"}, 412, "Tus-Version", "1.0.0"},
		{"PATCH", url, "he", []string{"Content-Type", "text/plain", offsetName, "0"}, 415, offsetName, ""},
		{"PATCH", url, "he", []string{offsetName, "-1"}, 400, offsetName, ""},
		{"PATCH", url, "he", []string{offsetName, "1"}, 409, offsetName, ""},
		{"POST", url, "he", []string{overrideHeader, "PATCH", "Content-Type", patchType, offsetName, "0"}, 204, offsetName, "2"},
		{"POST", url, "", []string{overrideHeader, "HEAD"}, 200, offsetName, "2"},
		{"HEAD", url + "x", "", nil, 403, offsetName, ""},
		{"PATCH", url, "llo", []string{"Content-Type", patchType, offsetName, "2"}, 204, offsetName, "5"},
		{"DELETE", url, "", nil, 405, "Allow", "HEAD, OPTIONS, PATCH, PUT"},
	} {
		r, w := httptest.NewRequest(x.method, x.url, strings.NewReader(x.body)), httptest.NewRecorder()
		for i := 0; i < len(x.headers); i += 2 {
			r.Header.Set(x.headers[i], x.headers[i+1])
		}
		h.nodes[0].ServeHTTP(w, r)
		if w.Code != x.status || w.Header().Get(x.header) != x.want || w.Header().Get(tusHeader) != tusVersion {
			t.Errorf("%s %q: got %d %v, want %d with %s %q", x.method, x.headers, w.Code, w.Header(), x.status, x.header, x.want)
		}
	}
	h.wantFile("lobby", id, []byte("hello"))
}
