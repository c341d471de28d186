//go:build e2e

package main

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	push "github.com/starling-im/starling/internal/feature/push/provider"
)

// ciTools is where .ci/tools installs programs.
const ciTools = "../../bin/tools/"

// fetchBody returns the body of a successful GET, or "".
func fetchBody(url string) string {
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

// startNtfy starts a real UnifiedPush server on loopback, and returns its URL.
func startNtfy(t *testing.T) string {
	path, err := exec.LookPath("ntfy")
	if err != nil {
		path = ciTools + "ntfy"
	}
	addr, config := freeAddr(t), filepath.Join(t.TempDir(), "server.yml")
	cli.Must(os.WriteFile(config, []byte("listen-http: \""+addr+"\"\nvisitor-request-limit-exempt-hosts: 127.0.0.1\n"), 0o600))
	server := exec.Command(path, "serve", "--config", config)
	server.Env = []string{"HOME=" + t.TempDir()}
	if err := server.Start(); err != nil {
		t.Fatalf("cannot start ntfy, which .ci/run e2e installs: %v", err)
	}
	t.Cleanup(func() { _ = server.Process.Kill(); _ = server.Wait() })
	waitFor(t, "ntfy", func() bool { return fetchBody("http://"+addr+"/v1/health") != "" })
	return "http://" + addr
}

// ntfyPhone is an app that receives through a topic of ntfy.
type ntfyPhone struct {
	t     *testing.T
	topic string // its URL
	key   *ecdh.PrivateKey
	auth  []byte
	read  int
}

// decryptScript decrypts with the npm package http_ece, which shares no code with the node.
const decryptScript = `
const [key, authSecret, body] = process.argv.slice(1).map((text) => Buffer.from(text, 'base64'))
const privateKey = require('node:crypto').createECDH('prime256v1')
privateKey.setPrivateKey(key)
process.stdout.write(require('http_ece').decrypt(body, { version: 'aes128gcm', privateKey, authSecret }))`

// next waits for the next push and decrypts it.
func (p *ntfyPhone) next() (n push.Notification) {
	p.t.Helper()
	var all []struct{ Message, Encoding string }
	waitFor(p.t, "a push at ntfy", func() bool {
		all = lines[struct{ Message, Encoding string }](p.t, fetchBody(p.topic+"/json?poll=1"))
		return len(all) > p.read
	})
	got := all[p.read]
	p.read++
	node := exec.CommandContext(p.t.Context(), "node", "--eval", decryptScript, base64.StdEncoding.EncodeToString(p.key.Bytes()), base64.StdEncoding.EncodeToString(p.auth), got.Message)
	node.Env = append(os.Environ(), "NODE_PATH="+ciTools+"ece/node_modules")
	out, err := node.CombinedOutput()
	if err != nil || got.Encoding != "base64" || json.Unmarshal(out, &n) != nil {
		p.t.Fatalf("http_ece, which .ci/run e2e installs, cannot decrypt %+v: %v\n%s", got, err, out)
	}
	p.t.Logf("http_ece decrypted %d bytes: %.250s", len(out), out)
	return n
}

// A real node pushes a real message to a real ntfy server, and an independent library decrypts it.
func TestPushThroughNtfy(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra", "--no-sync")
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	cli.Must(err)
	phone := &ntfyPhone{t: t, topic: startNtfy(t) + "/upStarlingTest", key: key, auth: []byte(rand.Text()[:16])}
	keys := " --provider unifiedpush --p256dh=" + base64.RawURLEncoding.EncodeToString(key.PublicKey().Bytes()) + " --auth=" + base64.RawURLEncoding.EncodeToString(phone.auth)

	expectOutputs(t, home, [][2]string{{"push show", "has not set up push"}})
	fetchBody(m.Nodes[0].Page + devcmd.ServersPath) // as the web chat does
	expectOutputs(t, home, [][2]string{
		{"push show demo", "public key B"},
		{"push setup webpush --subject mailto:admin@localhost", "!use a public domain"},
		{"push setup webpush --subject mailto:ops@example.com --json", `"subject":"mailto:ops@example.com"`},
		{"push test bob", `!user "bob" has no device`},
		{"push register bob phone --address " + phone.topic + "?up=1" + keys, "unifiedpush"},
		{"push list bob --json", `"device":"phone"`},
		{"push test bob", "HTTP 200"},
	})
	if n := phone.next(); n.Title != "Test notification" || n.User != "bob" {
		t.Errorf("the test notification is %+v", n)
	}

	const room, text = "dm/5/alice/bob", "Lunch at one? 一点吃午饭 🍜"
	output(t, home, "", "messages", "send", room, text, "--as", "alice")
	if n := phone.next(); n != (push.Notification{App: cli.DevApp, User: "bob", Room: room, Seq: 1, Title: "alice", Body: text, Sender: "alice", SenderName: "alice", Badge: 1, Tag: n.Tag}) || len(n.Tag) != 32 {
		t.Errorf("the notification is %+v", n)
	}

	expectOutputs(t, home, [][2]string{
		{"push register bob dead --address http://" + freeAddr(t) + "/up" + keys, "dead"},
		{"push test bob", "!connection refused"},
		{"push test bob --device dead --json", `!"outcome":"retry"`},
		{"push remove bob dead", "removed device dead"},
		{"push remove bob dead", `!has no device "dead"`},
		{"apps keys create demo lost", "lost"},
		{"apps keys delete demo lost --leaked", "push prune --unknown-key --app demo"},
		{"push prune --unknown-key --app demo", "removed 0 devices"},
		{"push disable webpush", "webpush  off"},
		{"push test bob", "!unifiedpush is not set up"},
	})
}
