//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
	"time"
)

// priceUsage runs the page on usage and cost.
func priceUsage(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	usage := run("usage")
	usage.end(t)
	usage.wait(t, "FUNCTION_CALLS")
	const oneMessage = ",USD,0.000001,"
	prices := run("prices")
	prices.end(t)
	for until := time.Now().Add(patience); !strings.Contains(prices.text(), oneMessage) && time.Now().Before(until); prices.end(t) {
		prices = run("prices") // usage is counted once a second
	}
	prices.wait(t, oneMessage)
	quota := run("quota")
	quota.end(t)
	quota.wait(t, "1000000")
	mesh.interrupt(t)
}
