package operations_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestDoctorReportsLimitsThatRefuseClients(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		const openFiles, sessionsOfApp, perUser = 40, 18, 16
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Files = openFiles }
		w.StartAll()
		connect := func(user string, node int) {
			cfg := w.ClientConfig(w.Key, user, nil, func() string { return "10.0.0.99" }, node)
			cfg.Transport = client.WebSocket
			ctx, cancel := context.WithTimeout(w.T.Context(), time.Second)
			defer cancel()
			if c, err := client.Dial(ctx, cfg); err == nil {
				w.T.Cleanup(func() { _ = c.Close() })
			}
		}
		for i := range sessionsOfApp {
			connect(fmt.Sprint("user", i), 1)
		}
		w.AwaitFindings("fra-1", 0)
		connect("late", 1)
		for range perUser + 1 {
			connect("ann", 2)
		}
		found := w.AwaitFindings("fra-1", 0, "warning limit_reached: limit open_files", "info limit_reached: limit connections_per_user")
		w.ExpectText(found[0], "fra-2", "LimitNOFILE")
		w.ExpectText(found[1], "fra-3")
	})
}
