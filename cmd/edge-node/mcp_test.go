//go:build e2e

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestMCPClient runs the official TypeScript client against /mcp and edge-node mcp.
func TestMCPClient(t *testing.T) {
	t.Parallel()
	dir := filepath.Join("testdata", "mcpclient")
	if _, err := os.Stat(filepath.Join(dir, "node_modules", "@modelcontextprotocol")); err != nil {
		install := exec.CommandContext(t.Context(), "npm", "ci", "--ignore-scripts")
		install.Dir = dir
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("npm ci: %v\n%s", err, out)
		}
	}
	home := t.TempDir()
	m := startMesh(t, home, t.TempDir())
	output(t, home, "", "rooms", "create", "team", "--access", "group", "--as", "alice")
	output(t, home, "", "messages", "send", "team", "secret plan", "--as", "alice")
	output(t, home, "", "apps", "create", "other")

	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "node", "--test", "client.test.js")
	cmd.Dir = dir
	cmd.Env = append(program(t, home, "mcp").Env, "EDGE_NODE="+binary, "NODE_URL=https://"+m.Nodes[0].QUIC, "PAGE_URL="+m.Nodes[1].Page,
		"NODE_TLS_REJECT_UNAUTHORIZED=0", "NODE_NO_WARNINGS=1") // the certificate names the cluster, not the host
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
