package devcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
)

func TestBodyEndsAfterServerClosesIt(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, "/mcp", io.MultiReader(strings.NewReader("{}"), iotest.ErrReader(http.ErrBodyReadAfterClose)))
	r.ContentLength = 2
	withBoundedBody(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); string(body) != "{}" || err != nil {
			t.Errorf("got %q, %v", body, err)
		}
	})).ServeHTTP(httptest.NewRecorder(), r)
}
