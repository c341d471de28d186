package api_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/ops/opstool"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
)

// An operator's agent sees a failing cluster, but none of the canaries in its messages, rooms,
// hooks, errors, settings and keys. It cannot change anything, and other tokens lack its tools.
func TestOperatorToolsShowNoContentOrSecrets(t *testing.T) {
	const canary = "canary"
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		secret := []byte(strings.Repeat(canary, 6))
		w.Other = edge.Key{ID: "system-1", App: directory.SystemApp, Secret: secret}
		contentKey := seal.NewKey("demo", time.Now())
		w.Write("content.keys", []byte(contentKey))
		w.ContentKeys = map[string]string{"fra-1": w.Path("content.keys"), "fra-2": w.Path("content.keys")}
		w.Before = func(n *simcluster.NodeSetup) {
			n.Config.HookProxy = "http://user:" + canary + "@proxy.example.com:" + n.ID()[4:]
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				return nil, errors.New("cannot reach " + r.URL.String())
			})
		}
		w.StartAll()
		w.PutHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://canary.example.com/canary?key=canary", Secrets: [][]byte{secret}})
		time.Sleep(time.Second)
		c := w.Dial(canary+"-user", 0)
		defer c.Close()
		w.Say(c, canary+"-room", canary+" text", 1)
		w.ActAs = "*"
		server := w.Dial("server", 0)
		defer server.Close()
		simcluster.Say(w.T, server, client.Message{Room: canary + "-room", Kind: client.KindSet, Content: canary + " title", Detail: &client.Detail{Key: "title"}})
		time.Sleep(time.Minute)

		op := newAgent(w, w.Other, edge.Claims{User: "op", Role: edge.Operator})
		absent := []string{"!error ", "!" + canary, "!" + base64.StdEncoding.EncodeToString(secret), "!" + strings.Fields(contentKey)[3]}
		calls := map[string][2]string{
			"list_findings": {`{}`, "webhook_failing"}, "list_nodes": {`{"region":"fra"}`, `"fra-3"`}, "list_groups": {`{}`, `"leader":"fra-`},
			"explain_group": {`{"group":1}`, `"want_voters"`}, "list_links": {`{"node":"fra-2"}`, `"udp"`},
			"get_forecast": {`{}`, `"wanted_nodes"`}, "get_usage": {`{"app":"demo"}`, `"stored_events"`},
		}
		list, err := op.ListTools(w.T.Context(), nil)
		ok(w.T, err)
		if len(list.Tools) != len(calls) || len(opstool.All()) != len(calls) {
			w.T.Errorf("the operator has %d tools, and the test knows %d", len(list.Tools), len(calls))
		}
		for _, tool := range list.Tools {
			if op.expect(tool.Name, calls[tool.Name][0], append(absent, calls[tool.Name][1])...); !tool.Annotations.ReadOnlyHint {
				w.T.Errorf("%s is not marked read-only", tool.Name)
			}
		}
		op.expect("explain_group", `{}`, "error ", "requires the argument group")
		op.expect("explain_group", `{"group":99}`, "error not_found")
		op.expect("list_nodes", `{"drain":"fra-1"}`, "error ", "drain")

		for tool, a := range map[string]agent{"send_message": op, "read_history": op, "list_findings": newAgent(w, w.Key, edge.Claims{User: "server", ActAs: "*"})} {
			if _, err := a.CallTool(w.T.Context(), &mcp.CallToolParams{Name: tool, Arguments: json.RawMessage(`{}`)}); err == nil || !strings.Contains(err.Error(), "unknown tool") {
				w.T.Errorf("%s with the wrong kind of token: %v", tool, err)
			}
		}
	})
}
