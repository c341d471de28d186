//go:build e2e

package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
)

// TestHealth asks a node of three that is not there, one that is alone and so knows no
// directory, and one that has company.
func TestHealth(t *testing.T) {
	t.Parallel()
	c := newJoiner(t)
	plan, err := devcmd.NewPlan(devcmd.Options{Regions: []string{"fra", "iad", "sin"}, Nodes: 1, Data: c.dir, Limits: "production", LogLevel: "info", Replace: time.Hour, CertLife: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	plan.Release()
	health := func(status int, says string, args ...string) bool {
		var out, errs bytes.Buffer
		got := run(t.Context(), append([]string{"health", "--home", c.home, "--data", c.data("fra-1")}, args...), nil, &out, &errs)
		return got == status && strings.Contains(out.String()+errs.String(), says)
	}
	if !health(exitFailed, "no node is running in", "--live") {
		t.Error("a node is well that is not there")
	}
	c.run("fra-1", "--config", plan.ConfigFile(0))
	waitFor(t, "a node that is alone", func() bool { return health(exitOK, "fra-1 is starting", "--live") })
	if !health(exitFailed, "is not accepting clients: it is starting") || !health(exitFailed, `"ready":false`, "--json") {
		t.Error("a node takes clients that knows no directory")
	}
	c.run("iad-1", "--config", plan.ConfigFile(1))
	c.run("sin-1", "--config", plan.ConfigFile(2)) // a new group begins with all its voters
	waitFor(t, "a node that is ready", func() bool { return health(exitOK, "fra-1 is ready") })
	if !health(exitOK, `"ready":true`, "--json", "--live") {
		t.Error("the node does not say in JSON that it is ready")
	}
}
