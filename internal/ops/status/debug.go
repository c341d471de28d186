package status

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"runtime/pprof"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/gateway/adminsocket"
)

// ServeDebug serves GET /v1/debug/{part} with the parts of a debug bundle: the redacted
// configuration, the recent log, the goroutines as text, and the heap and CPU for go tool pprof.
func (r *Reporter) ServeDebug(w http.ResponseWriter, req *http.Request) {
	switch part := req.PathValue("part"); part {
	case "config":
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(r.cfg.RedactedConfig())
	case "log":
		_, _ = w.Write(r.cfg.Logs.recent())
	case "goroutine":
		_ = pprof.Lookup(part).WriteTo(w, 1)
	case "heap":
		_ = pprof.Lookup(part).WriteTo(w, 0)
	case "cpu":
		serveCPUProfile(w, req)
	default:
		const format = "unknown debug part %q: must be config, log, goroutine, heap or cpu"
		http.Error(w, fmt.Sprintf(format, part), http.StatusNotFound)
	}
}

// serveCPUProfile samples the process for the request's "duration". A profile has only call stacks and
// goroutine labels, so labels must never hold users' text.
func serveCPUProfile(w http.ResponseWriter, req *http.Request) {
	text := req.URL.Query().Get("duration")
	duration, err := time.ParseDuration(text)
	if err != nil || duration <= 0 || duration > adminsocket.MaxCPUProfile {
		const format = "invalid duration %q: must be greater than 0 and at most %v"
		http.Error(w, fmt.Sprintf(format, text, adminsocket.MaxCPUProfile), http.StatusBadRequest)
		return
	}
	// A buffer keeps a client that does not read from holding the profiler, of which a process has one.
	var profile bytes.Buffer
	if pprof.StartCPUProfile(&profile) != nil {
		http.Error(w, "the node is already recording a CPU profile: retry when it has ended", http.StatusConflict)
		return
	}
	backoff.Sleep(req.Context(), duration)
	pprof.StopCPUProfile()
	_, _ = profile.WriteTo(w) // fails if the request has ended early
}
