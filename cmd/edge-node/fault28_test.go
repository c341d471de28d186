//go:build e2e

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/identity"
)

// A node comes back with a certificate that has run out, as after a long cut. It gets
// another one by its key, and goes on.
func TestFault28RejoinAfterExpiry(t *testing.T) {
	t.Parallel()
	j := judgedMesh(t, "--regions", "fra", "--nodes", "3")
	j.enter("lobby")
	j.talk()
	j.flows(time.Now())
	node := j.Nodes[2].ID // the first one signs
	file := filepath.Join(j.data, node, "node.crt")
	j.expire(node, file)
	j.strike(t, os.Kill, node)
	j.back(t)
	began := time.Now()
	waitFor(t, node+" with a link", func() bool {
		answer, err := j.admin.Query(t.Context(), "members")
		var all []starling.MemberInfo
		return err == nil && json.Unmarshal(answer, &all) == nil && slices.ContainsFunc(all, func(m starling.MemberInfo) bool {
			return m.ID == node && m.State == "alive" && m.RTT > 0
		}) && j.validUntil(file).After(began)
	})
	t.Logf("it takes part again after %v", time.Since(began).Round(time.Millisecond))
	j.flows(time.Now())
	j.judge()
}

// expire gives a node a certificate for its next start that has run out.
func (j *judged) expire(node, file string) {
	j.t.Helper()
	signer, err := nodecmd.LoadAuthority(filepath.Join(j.data, j.Nodes[0].ID, starling.SignerFolder), "fra")
	if err != nil {
		j.t.Fatal(err)
	}
	key, err := nodecmd.NodeKey(filepath.Dir(file))
	if err != nil {
		j.t.Fatal(err)
	}
	chain, err := signer.Sign(identity.Request{Node: node, Region: "fra", Key: key.Public(), Life: time.Hour}, time.Now().Add(-2*time.Hour))
	if err != nil {
		j.t.Fatal(err)
	}
	if err := os.WriteFile(file, chain, 0o600); err != nil {
		j.t.Fatal(err)
	}
	if until := j.validUntil(file); until.After(time.Now()) {
		j.t.Fatalf("the certificate is good until %v", until)
	}
}

// validUntil is how long the certificate in a file is good.
func (j *judged) validUntil(file string) time.Time {
	j.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		j.t.Fatal(err)
	}
	chain, err := identity.ParseChain(text)
	if err != nil {
		j.t.Fatal(err)
	}
	return chain[0].NotAfter
}
