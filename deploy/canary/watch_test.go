package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// restartedNode answers as a Prometheus whose only node restarted, and violated an SLO, at one moment.
type restartedNode struct{ at time.Time }

func (n restartedNode) RoundTrip(r *http.Request) (*http.Response, error) {
	value := 0
	if m := regexp.MustCompile(`\[(\d+s)\]`).FindStringSubmatch(r.FormValue("query")); m != nil {
		if within, _ := time.ParseDuration(m[1]); time.Since(n.at) < within {
			value = 2
		}
	}
	w := httptest.NewRecorder()
	fmt.Fprintf(w, `{"data": {"result": [{"value": [0, "%d"]}], "groups": [{"rules": [
		{"name": "starling:slo_bad:rate5m", "query": "rate(bad[5m])"},
		{"name": "starling:slo_allowed:rate5m", "query": "rate(allowed[5m])"}]}]}}`, value)
	return w.Result(), nil
}

func TestWarmUpHidesErrorsButNotCrashes(t *testing.T) {
	defer func(was http.RoundTripper) { http.DefaultClient.Transport = was }(http.DefaultClient.Transport)
	for after, crashed := range map[time.Duration]bool{-time.Second: false, 30 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			http.DefaultClient.Transport = restartedNode{time.Now().Add(after)}
			r := rollout{window: 10 * time.Minute}
			last, err := r.watch(t.Context(), "fra", 1)
			if (err != nil) != crashed || crashed && !strings.Contains(err.Error(), "crashed") || last.lost(1) != nil {
				t.Errorf("restart %v after the deployment: got %v, %v; want a crash: %v", after, last, err, crashed)
			}
		})
	}
}
