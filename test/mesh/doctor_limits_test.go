package mesh_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
)

func TestDoctorReportsLimitsThatRefuseClients(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		const openFiles, perUser = 40, 16
		w.before = func(n *nodeSetup) { n.Env.Files = openFiles }
		w.startAll()
		connect := func(user string, node int) {
			cfg := w.clientConfig(w.key, user, nil, func() string { return "10.0.0.99" }, node)
			cfg.Transport = client.WebSocket
			ctx, cancel := context.WithTimeout(w.t.Context(), time.Second)
			defer cancel()
			if c, err := client.Dial(ctx, cfg); err == nil {
				w.t.Cleanup(func() { _ = c.Close() })
			}
		}
		for i := range openFiles / 2 {
			connect(fmt.Sprint("user", i), 1)
		}
		w.awaitFindings("fra-1", 0)
		connect("late", 1)
		for range perUser + 1 {
			connect("ann", 2)
		}
		found := w.awaitFindings("fra-1", 0, "warning limit_reached: limit open_files", "info limit_reached: limit connections_per_user")
		w.expectText(found[0], "fra-2", "LimitNOFILE")
		w.expectText(found[1], "fra-3")
	})
}
