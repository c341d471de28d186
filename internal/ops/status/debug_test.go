package status

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"testing"
)

func TestCPUProfileIsBoundedAndExclusive(t *testing.T) {
	get := func(ctx context.Context, duration string) *httptest.ResponseRecorder {
		req := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/debug/cpu?duration="+duration, nil)
		req.SetPathValue("part", "cpu")
		response := httptest.NewRecorder()
		new(Reporter).ServeDebug(response, req)
		return response
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for _, duration := range []string{"", "0s", "-1s", "121s", "soon"} {
		if got := get(gone, duration); got.Code != http.StatusBadRequest {
			t.Errorf("duration %q: status %d", duration, got.Code)
		}
	}
	get(gone, "2m")
	if err := pprof.StartCPUProfile(io.Discard); err != nil {
		t.Fatalf("a client that has left holds the profiler: %v", err)
	}
	second := get(t.Context(), "1ms")
	stillRunning := pprof.StartCPUProfile(io.Discard) != nil
	pprof.StopCPUProfile()
	if second.Code != http.StatusConflict || !stillRunning {
		t.Errorf("a second profile: status %d, and the first still runs: %t", second.Code, stillRunning)
	}
	const gzipMagic = "\x1f\x8b"
	got := get(t.Context(), "1ms")
	if got.Code != http.StatusOK || !bytes.HasPrefix(got.Body.Bytes(), []byte(gzipMagic)) {
		t.Errorf("status %d, body %.20q", got.Code, got.Body)
	}
}
