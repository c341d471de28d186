package status

import (
	"encoding/json"
	"fmt"
	"net/http"
	"runtime/pprof"
)

// ServeDebug serves GET /v1/debug/{part} with the parts of a debug bundle: the redacted
// configuration, the recent log, the goroutines as text, and the heap for go tool pprof.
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
	default:
		http.Error(w, fmt.Sprintf("unknown debug part %q: must be config, log, goroutine or heap", part), http.StatusNotFound)
	}
}
