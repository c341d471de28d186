//go:build e2e

package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// A bundle has what it promises, and nothing that was said, no token and no key, though the node logs
// all that it can.
func TestBundleHasNoSecrets(t *testing.T) {
	t.Parallel()
	const said = "meet me behind the lighthouse"
	own, data := t.TempDir(), t.TempDir()
	m := startMesh(t, own, data, "--log-level", "debug")
	defer m.kill()
	output(t, own, "", "messages", "send", "lobby", said)
	token := strings.TrimSpace(output(t, own, "", "token", "--as", "carol"))
	output(t, own, "", "export", "lobby", "--token", token)
	if !strings.Contains(output(t, own, "", "export", "lobby", "--json"), said) {
		t.Fatal("the message is not in the mesh")
	}
	file := filepath.Join(t.TempDir(), "fault.tar.gz")
	output(t, own, "", "debug", "bundle", "--data", filepath.Join(data, "fra-1"), "--to", file, "--cpu", "200ms")
	files := unpacked(t, file)
	for name, has := range map[string]string{
		"version.json": `"go"`, "members.json": `"iad-1"`, "groups.json": `"leader"`, "links.json": `"raft"`, "check.json": `"sin-1"`,
		"metrics/sin-1.txt": "starling_info{", "node/config.json": `"secret": "(hidden)"`, "node/log.jsonl": `"level":"DEBUG"`, "node/goroutines.txt": "goroutine profile: ",
		"node/cpu.pprof": "nanoseconds", "node/heap.pprof": "", "parts.json": `"node/heap.pprof"`,
	} {
		if text, ok := files[name]; !ok || !bytes.Contains(text, []byte(has)) {
			t.Errorf("%s lacks %s: %.200s", name, has, text)
		}
	}
	all := append(secretsOf(t, own, data), said, token)
	if len(all) < 10 {
		t.Errorf("the mesh has no more than %d secrets", len(all))
	}
	for name, text := range files {
		for _, secret := range all {
			if bytes.Contains(text, []byte(secret)) {
				t.Errorf("%s has the secret %.20s…", name, secret)
			}
		}
	}
	var failed strings.Builder
	if run(t.Context(), []string{"--home", own, "debug", "bundle", "--to", file}, nil, io.Discard, &failed) != exitFailed || !strings.Contains(failed.String(), "exists") {
		t.Errorf("a file that is there is written again: %s", failed.String())
	}
}

func TestBundleRecordsOneCPUProfileAtATime(t *testing.T) {
	t.Parallel()
	own, data, file := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "fault.tar.gz")
	defer startMesh(t, own, data, "--regions", "fra").kill()
	node := filepath.Join(data, "fra-1")
	ctx, interrupt := context.WithCancel(t.Context())
	bundle := func(args ...string) string {
		var out strings.Builder
		args = append([]string{"--home", own, "debug", "bundle", "--to", file}, args...)
		status := run(ctx, args, nil, io.Discard, &out)
		return fmt.Sprintf("status %d: %s", status, out.String())
	}
	expect := func(got string, status int, says string) {
		t.Helper()
		if !strings.HasPrefix(got, fmt.Sprintf("status %d:", status)) || !strings.Contains(got, says) {
			t.Errorf("got %q, want status %d and %q", got, status, says)
		}
	}
	expect(bundle("--cpu", "1s"), exitUsage, "--cpu needs --data")
	expect(bundle("--cpu", "121s", "--data", node), exitUsage, "between 0 and 2m0s")
	expect(bundle("--cpu", "2m", "--data", node, "--to", node), exitFailed, "exists") // at once
	ended := make(chan string)
	for range 2 {
		go func() { ended <- bundle("--cpu", "2m", "--data", node) }()
	}
	expect(<-ended, exitFailed, "already recording")
	interrupt()
	<-ended
	if files := unpacked(t, file); files["node/heap.pprof"] == nil || files["node/cpu.pprof"] != nil {
		t.Errorf("parts: %s", files["parts.json"])
	}
}

// unpacked returns the files of a bundle by their names below its folder, unpacked if they are packed.
func unpacked(t *testing.T, file string) map[string][]byte {
	t.Helper()
	packed, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	plain, err := gzip.NewReader(packed)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for in := tar.NewReader(plain); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if profile, isPacked := gzip.NewReader(bytes.NewReader(text)); err == nil && isPacked == nil {
			text, err = io.ReadAll(profile)
		}
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		files[name] = text
	}
}

// secretsOf are the keys and tokens of a mesh that dev made: those of its context, and lines of all key
// files in its data.
func secretsOf(t *testing.T, own, data string) (all []string) {
	t.Helper()
	mesh, err := home.Load(own, "default")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range mesh.Keys {
		all = append(all, string(k.Secret), hex.EncodeToString(k.Secret), base64.StdEncoding.EncodeToString(k.Secret), base64.RawURLEncoding.EncodeToString(k.Secret))
	}
	for _, token := range mesh.Tokens {
		all = append(all, token)
	}
	err = filepath.WalkDir(data, func(name string, d fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".key" {
			return nil // of a node that works meanwhile
		}
		text, err := os.ReadFile(name)
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "-----") {
				all = append(all, line)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
