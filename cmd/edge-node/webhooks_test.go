package main

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
)

// asBackend makes the test binary be an app's backend that listens there.
const asBackend = "EDGE_NODE_TEST_BACKEND"

// delivery is a request as a backend has written it down.
type delivery struct {
	Header http.Header
	Body   string
}

// serveBackend writes down what comes to an address. A third of the requests fail, half of
// these after they were written; and in the midst of one in a hundred it is killed.
func serveBackend(addr, file string) {
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		panic(err)
	}
	// Each failure in a row doubles the node's backoff, and eleven outlast a test's patience. A restart
	// has already caused several, so the first request succeeds.
	const maxFailuresInARow = 4
	var failuresLeft atomic.Int32
	panic(http.ListenAndServe(addr, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		chance := rand.Float64()
		if failuresLeft.Add(-1) < 0 {
			chance = 0.5
		}
		if chance >= 0.3 {
			failuresLeft.Store(maxFailuresInARow)
		}
		if chance > 0.99 {
			if self, err := os.FindProcess(os.Getpid()); err == nil {
				_ = self.Kill()
			}
		}
		if err != nil || chance < 0.15 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		line, err := json.Marshal(delivery{r.Header, string(body)})
		if err == nil {
			_, err = f.Write(append(line, '\n'))
		}
		if err != nil || chance < 0.3 {
			w.WriteHeader(http.StatusInternalServerError)
		}
	})))
}
