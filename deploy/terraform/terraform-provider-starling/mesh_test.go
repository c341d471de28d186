package main

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// started is `edge-node dev`, and the context by which everybody finds it.
type started struct {
	t       *testing.T
	program string
	env     []string
	context string
}

func startMesh(t *testing.T, flags ...string) *started {
	t.Helper()
	m := &started{t: t, program: filepath.Join(t.TempDir(), "edge-node"), env: append(os.Environ(), "STARLING_HOME="+t.TempDir())}
	build := exec.Command("go", "build", "-trimpath", "-o", m.program, "./cmd/edge-node")
	build.Dir = "../../.."
	if built := os.Getenv("STARLING_BIN"); built != "" {
		m.program = built
	} else if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	cmd := exec.Command(m.program, append([]string{"dev", "--json"}, flags...)...)
	cmd.Env, cmd.Stderr = m.env, t.Output()
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGINT)
		_ = cmd.Wait()
	})
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil || !json.Valid(line) {
		t.Fatalf("the mesh did not start: %v", err)
	}
	m.context = m.run("context")
	return m
}

// run has edge-node do something on the mesh, behind Terraform's back, and returns what it prints.
func (m *started) run(args ...string) string {
	m.t.Helper()
	cmd := exec.Command(m.program, args...)
	cmd.Env, cmd.Stderr = m.env, m.t.Output()
	out, err := cmd.Output()
	if err != nil {
		m.t.Errorf("edge-node %s: %v", strings.Join(args, " "), err)
	}
	return string(out)
}

// api returns the provider's client for the cluster.
func (m *started) api() *mesh {
	m.t.Helper()
	client, err := newMesh(m.context)
	if err != nil {
		m.t.Fatal(err)
	}
	return client
}
