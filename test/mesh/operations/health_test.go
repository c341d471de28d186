package operations_test

import (
	"bufio"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// TestMetricsThatNobodyReads has untrusted clients fill every concurrent metrics request slot and
// read nothing. Other clients still get their metrics soon after.
func TestMetricsThatNobodyReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, port := simcluster.NewWorld(t, "fra"), simcluster.NewMemoryPort()
		w.Before = func(n *simcluster.NodeSetup) { n.Env.HTTP = port }
		w.Start(w.Peers[0].ID)
		time.Sleep(5 * time.Second)
		for range 4 {
			port.Get(t, "/metrics")
		}
		time.Sleep(25 * time.Second) // the response has a timeout, and so do the TLS writes before it
		answer, err := http.ReadResponse(bufio.NewReader(port.Get(t, "/metrics")), nil)
		ok(t, err)
		if answer.StatusCode != http.StatusOK {
			t.Errorf("the metrics are answered with %s", answer.Status)
		}
		w.StopAll()
	})
}
