//go:build e2e

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/wire"
)

// A node may have little memory, as in a container, and more clients come than it has place
// for. It refuses them with a word, does not die, and serves those that it has. With
// STARLING_LONG they are 10,000, and it has 256 MiB.
func TestFault21LittleMemory(t *testing.T) {
	t.Parallel()
	most, offered := 72<<20, 850
	if os.Getenv("STARLING_LONG") != "" {
		most, offered = 256<<20, 10_000
	}
	group, ok := newMemoryGroup(t, "node", most)
	limit := fmt.Sprint("echo $$ > ", filepath.Join(group.dir, "cgroup.procs"))
	if !ok { // then the collector is told
		limit = fmt.Sprintf("export GOMEMLIMIT=%d", most/10*9)
	}
	data := t.TempDir()
	j := judgeMesh(t, machines{nodes: 3, before: func(node string) string {
		if node == "fra-1" {
			return limit + "; export STARLING_MAX_SESSIONS=50000" // more than fit, so that the heap decides
		}
		return ""
	}}.run(t, data), data, testseed.Get(t))
	j.enter("lobby")
	j.talk()
	j.flows(time.Now())
	var sockets []*quic.Transport
	for i := range crowdFrom {
		sockets = append(sockets, transport(t, net.IPv4(127, 0, 2, byte(i+1))))
	}
	in, refused := j.offer(offered, func(i int) rawConfig {
		return rawConfig{node: j.addr("fra-1"), user: fmt.Sprint("crowd-", i), door: overQUIC, over: sockets[i%crowdFrom]}
	})
	t.Logf("%d of %d came in, the others: %v; the node has %d MiB", len(in), offered, refused, residentBytes(j.pid("fra-1"))>>20)
	// On a busy machine a few give up before they are heard.
	if len(in) < offered/10 || refused[wire.CodeOverloaded] <= offered/20 || len(in)+refused[wire.CodeOverloaded] < offered*9/10 {
		t.Errorf("%d came in, the others were refused with %v", len(in), refused)
	}
	j.flows(time.Now())
	j.judge() // also that no node has ended
}
