//go:build e2e && unix

package docs_test

import "testing"

// tryForecasts runs the commands of the page. The backtests run before there is a cluster.
func tryForecasts(t *testing.T, page *document) {
	_, _, run := installed(t, page, 4)
	expect := func(name string, texts ...string) {
		command := run(name)
		command.end(t)
		for _, text := range texts {
			command.wait(t, text)
		}
	}
	expect("backtest", "RELATIVE_MAE", "6048")
	expect("anomalies", "90000")
	cluster := run("cluster")
	cluster.wait(t, "chat lobby")
	expect("show", "sessions: imported", "mode    active", "+24h", "error 1h ahead", "Forecasts 30m ahead")
	cluster.interrupt(t)
}
