package provider

import (
	"testing"
	"time"
)

func TestOnlySomeStatusesMeanThatTheServerIsDown(t *testing.T) {
	for status, want := range map[int]bool{201: false, 408: false, 429: false, 500: true, 501: false, 502: true, 503: true, 504: true, 507: false} {
		if got := (answer{status: status}).result(time.Now()).ServerDown; got != want {
			t.Errorf("status %d: ServerDown is %v", status, got)
		}
	}
}
