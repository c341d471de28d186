package repo_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strings"
	"testing"
)

// duringRehearsal says what keeps each way out of a node from having an effect while its cluster
// rehearses a restore. The ways are the files in outboundUses and the fields of starling.Env.
var duringRehearsal = map[string]string{
	"hook/address.go":                      "only resolves names, or dials for Gate.Send",
	"hook/caller.go":                       "behind Gate.Send",
	"hook/outbound.go":                     "behind Gate.Send",
	"internal/core/outgoing/outgoing.go":   "the gate",
	"internal/feature/attachment/store.go": "behind gatedBucket",
	"internal/feature/bot/llm/call.go":     "a node always passes its client",
	"internal/feature/bot/toolset/http.go": "a node always passes its client",
	"internal/httpproxy/httpproxy.go":      "its callers are checked",
	"internal/ops/nearest/listing.go":      "only resolves names",
	"internal/retry/addrrace/addrrace.go":  "its callers are checked",
	"internal/testkit/egress/egress.go":    "behind the gate, in tests",
	"internal/wanem/wanem.go":              ownNodes,
	"mesh/forwardsocket.go":                ownNodes,
	"mesh/resolve.go":                      ownNodes,

	"Env.Transport": "the gate replaces it",
	"Env.Conn":      ownNodes, "Env.DialTCP": ownNodes,
	"Env.Traces": "goes where the node's own configuration says",
	"Env.HTTP":   inbound, "Env.PlainHTTP": inbound, "Env.Admin": inbound,
	"Env.Files": local, "Env.Short": local, "Env.Usage": local, "Env.Broken": local, "Env.FunctionWorker": local,
	"Env.FS": local, "Env.Now": local, "Env.Log": local, "Env.Version": local, "Env.Hooks": local,
	"Env.PrintMail": local, "Env.Memory": local, "Env.NearlyShort": local,
}

const (
	ownNodes = "reaches the cluster's own nodes and clients; a backup has no nodes"
	inbound  = "only accepts connections"
	local    = "stays on the machine"
)

// TestEveryWayOutHeedsRehearsals makes the author of a new way out, such as SMTP, put it behind the gate.
func TestEveryWayOutHeedsRehearsals(t *testing.T) {
	ways := map[string]bool{}
	for use := range outboundUses {
		file, _, _ := strings.Cut(use, ":")
		ways[file] = true
	}
	env, err := parser.ParseFile(token.NewFileSet(), "env.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for n := range ast.Preorder(env) {
		if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Env" {
			for _, field := range spec.Type.(*ast.StructType).Fields.List {
				for _, name := range field.Names {
					ways["Env."+name.Name] = true
				}
			}
		}
	}
	for _, way := range slices.Sorted(maps.Keys(ways)) {
		if duringRehearsal[way] == "" {
			t.Errorf("%s may have effects during a rehearsal: use outgoing.Gate, and add it to duringRehearsal", way)
		}
	}
	for way := range duringRehearsal {
		if !ways[way] {
			t.Errorf("%s is no way out: remove it from duringRehearsal", way)
		}
	}
}
