package timesync

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// ServeHTTP returns the clock.Status; a PUT first confirms the system clock. It is served on the
// admin socket, because a wrong clock can make tokens and certificates unusable.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPut {
		status := s.clock.Status()
		shown := status.System.UTC().Format(time.RFC3339)
		if status.System.Before(s.cfg.Founded()) {
			http.Error(w, fmt.Sprintf("the system clock shows %s, which is before the cluster was created: set it first", shown), http.StatusConflict)
			return
		}
		if status.Confirmed && status.Overridden() && r.FormValue("force") != "true" {
			http.Error(w, fmt.Sprintf("the system clock shows %s, but other nodes say %s: correct it, or use --force if they are wrong",
				shown, status.Time.UTC().Format(time.RFC3339)), http.StatusConflict)
			return
		}
		s.clock.ConfirmSystem()
		s.cfg.Log.Warn("audit: an operator confirmed the system clock", "system_time", status.System, "node_time", status.Time)
		s.save()
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.clock.Status())
}
