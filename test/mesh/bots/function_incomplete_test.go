package bots_test

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A list of failed events, and a search by name, do not pass for complete without a node's part.
func TestSilentNodeIsReported(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		alice := w.User("alice", 0)
		w.Post(alice, client.Message{Room: "~fra/lobby", Content: "hello", Detail: &client.Detail{Mentions: []string{w.KeptIn("iad")}}})
		botFaults["cut"](w.BotWorld, "", "iad-1")
		_, err := admin.FunctionFailures.Call(t.Context(), w.Operator(), admin.FunctionFailuresArgs{App: "demo"})
		expectFunctionError(t, err, wire.CodeUnavailable, "iad-1")
		page, err := admin.SearchMessages.Call(t.Context(), w.ServerOf("demo"), admin.SearchMessagesArgs{Room: "~fra/lobby", Query: "rene falk"})
		if err != nil || len(page.Warnings) != 1 || page.Warnings[0].Filter != "rene falk" {
			t.Errorf("the search has the warnings %+v, %v", page.Warnings, err)
		}
	})
}

// The same holds once the node is known to be unreachable, and is no longer asked.
func TestUnreachableNodeIsReported(t *testing.T) {
	simcluster.InProduction(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.FunctionWorld) {
		w.Post(w.User("alice", 0), client.Message{Room: "~fra/lobby", Content: "hello"})
		expect := func(warns bool) {
			t.Helper()
			logs, err := admin.FunctionLogs.Call(t.Context(), w.Operator(), admin.FunctionLogsArgs{App: "demo"})
			ok(t, err)
			failures, err := admin.FunctionFailures.Call(t.Context(), w.Operator(), admin.FunctionFailuresArgs{App: "demo"})
			ok(t, err)
			found, err := admin.SearchMessages.Call(t.Context(), w.ServerOf("demo"), admin.SearchMessagesArgs{Query: "rene"})
			ok(t, err)
			if strings.HasSuffix(logs.Warning, ": iad-1") != warns || (failures.Warning != "") != warns || (len(found.Warnings) > 0) != warns {
				t.Errorf("the warnings are %q, %q and %+v", logs.Warning, failures.Warning, found.Warnings)
			}
		}
		expect(false)
		botFaults["cut"](w.BotWorld, "", "iad-1")
		time.Sleep(30 * time.Second)
		expect(true)
	})
}
