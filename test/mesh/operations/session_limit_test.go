package operations_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestClientsOfFullNodeUseAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		w.Before = func(n *simcluster.NodeSetup) {
			switch n.ID() {
			case "fra-1":
				n.Config.MaxSessions, n.Env.Memory = 3, 1<<30
			case "fra-2":
				n.Env.Memory = 512 << 10
			}
		}
		w.StartAll()
		defer w.StopAll()
		for i, want := range []struct{ transport, node string }{
			{client.QUIC, "fra-1"}, {client.WebSocket, "fra-1"},
			{client.QUIC, "fra-2"}, {client.QUIC, "fra-2"}, {client.QUIC, "fra-2"},
			{client.QUIC, "fra-3"}, {client.WebSocket, "fra-2"}, {client.WebSocket, "fra-2"}, {client.WebSocket, "fra-3"},
		} {
			w.Transport = want.transport
			c := w.Dial(fmt.Sprint("user", i), 0, 1, 2)
			defer c.Close()
			if node, _ := c.Node(); node != want.node {
				t.Errorf("client %d is at %s over %s, want %s", i, node, want.transport, want.node)
			}
			synctest.Sleep(time.Second) // until its refused connections have closed
		}

		socket := &quic.Transport{Conn: w.Net.Conn("10.0.0.99:9000")}
		defer socket.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := client.Dial(ctx, w.ClientConfig(w.Key, "late", socket, nil, 0))
		if !strings.Contains(fmt.Sprint(err), `too_many: the node is full for app "demo"`) {
			t.Errorf("a client that knows only the full node: %v", err)
		}
	})
}
