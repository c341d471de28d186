//go:build e2e

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// typescript is where the SDK for browsers and Node is.
const typescript = "../../sdk/typescript"

// TestSDKs has all SDKs do the same on one mesh, and that for browsers its own tests too.
func TestSDKs(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	m := startMesh(t, folder, t.TempDir())
	mesh, err := home.Load(folder, m.Context)
	cli.Must(err)
	for _, transport := range []string{client.QUIC, client.WebSocket} {
		t.Run(transport, func(t *testing.T) { playTranscripts(t, mesh, transport) })
	}
	t.Run("typescript", func(t *testing.T) { testTypeScript(t, m.Context) })
}

// testTypeScript runs the tests of the SDK as it is in dist, for which nothing has to be installed.
func testTypeScript(t *testing.T, mesh string) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("needs Node 20 or later: apt-get install nodejs")
	}
	tests, err := filepath.Glob(filepath.Join(typescript, "test", "*.test.js"))
	cli.Must(err)
	cmd := exec.CommandContext(t.Context(), node, "--experimental-websocket", "--test")
	for _, test := range tests {
		cmd.Args = append(cmd.Args, filepath.Join("test", filepath.Base(test)))
	}
	// The nodes' certificate names the mesh, which is no name that Node could look up.
	cmd.Env = append(os.Environ(), "STARLING_CONTEXT="+mesh, "NODE_TLS_REJECT_UNAUTHORIZED=0", "NODE_NO_WARNINGS=1")
	cmd.Dir = typescript
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
