package api_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

var update = flag.Bool("update", false, "write what the API answers into testdata")

// Every call works at any node and over any protocol: gRPC, gRPC-Web and JSON get the same
// responses.
func TestAPI(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		own := new(called)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = own }
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(time.Minute) // until the size of files is known
		golden, _ := os.ReadFile("testdata/api.txt")
		for i, as := range []connect.ClientOption{connect.WithProtoJSON(), connect.WithGRPC(), connect.WithGRPCWeb()} {
			b := w.Backend(w.Key, simcluster.Server, i, as)
			s := &simcluster.Transcript{Ctx: t.Context(), Room: fmt.Sprint("~fra/team-", i)}
			s.InRoom(b)
			inGroup(s, b)
			ofUsers(s, b)
			ofApp(s, b)
			if text := strings.Join(s.Lines, "\n") + "\n"; *update && i == 0 {
				golden = []byte(text)
				ok(t, os.WriteFile("testdata/api.txt", golden, 0o644))
			} else if text != string(golden) {
				t.Errorf("protocol %d is answered other than testdata/api.txt has it (write it with -update):\n%s", i, text)
			}
			if i == 2 {
				own.hears(t, b)
			}
			b.HTTP.CloseIdleConnections()
		}
		w.StopAll()
	})
}
