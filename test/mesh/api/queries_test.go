package api_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// FuzzQueries sends every query with arbitrary newline-separated arguments, as a user, a node and
// an operator. Each must return a result or an error, and the node must stay healthy and serve
// clients unless it was asked to leave.
func FuzzQueries(f *testing.F) {
	names := simcluster.QueryNames(f)
	for _, args := range []string{"", "0", "1\nfra-1", "x\ndemo\nlobby*\nfra", "1\n0\ndemo\nlobby", "id\n\n\n-1\n{}", "99999999999999999999\n\x00\n\xff\n\n\n\n\n\n\n\n\n\n\n\n\n\n\n\n"} {
		f.Add(args)
	}
	f.Fuzz(func(t *testing.T, text string) {
		args := strings.Split(text, "\n")
		if text == "" {
			args = nil
		}
		synctest.Test(t, func(t *testing.T) {
			w := simcluster.NewWorld(t, "fra")
			w.Start("fra-1")
			defer w.StopAll()
			c := w.Dial("alice", 0)
			defer c.Close()
			_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "before"})
			ok(t, err)
			n := w.Nodes["fra-1"].Node
			for _, what := range names {
				if strings.HasPrefix(what, "node.drain") || what == "node.leave" {
					continue
				}
				for _, p := range []relay.Peer{{App: "demo", User: "mallory"}, {Node: "iad-1"}, {App: "starling", User: "op", Operator: true}} {
					ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
					if answer, err := n.Asked(ctx, p, &wire.Query{What: what, App: p.App, Args: args}); err == nil && answer == nil {
						t.Errorf("%q has neither an answer nor an error", what)
					}
					cancel()
				}
			}
			w.Check()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err = c.Publish(ctx, client.Message{Room: "lobby", Content: "after"})
			ok(t, err)
		})
	})
}
