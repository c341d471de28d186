//go:build e2e && unix

package docs_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// followTutorial runs the node's side of tutorial.md or recipes.md. The React SDK's tests run the app.
func followTutorial(t *testing.T, page *document) {
	dir, ports, run := installed(t, page, 1)
	startIn(t, dir, page.command(t, "setup", 0)+ports.Replace(" --listen :7400")).end(t)
	run("node").wait(t, "feature_level=")
	run("restrict").end(t)
}

// runInProduction follows production.md from one node to three regions, and back to two.
func runInProduction(t *testing.T, page *document) {
	dir, ports, run := installed(t, page, 7)
	setup := run("setup")
	setup.end(t)
	setup.wait(t, "Trust the local CA")
	run("offline").end(t)
	nodes := []*terminal{run("first")}
	for _, name := range []string{"reserve", "team"} { // they need the feature level to have risen
		retryUntil(t, regexp.MustCompile(`myapp`), func() *terminal { return run(name) })
	}
	retryUntil(t, regexp.MustCompile(`(?s)/chat/myapp/#invite=.*#invite=`), func() *terminal { return run("links") })

	status := func(app string) string {
		x := startIn(t, dir, ports.Replace("curl -s -o /dev/null -w %{http_code} --cacert fra-1/web-ca.crt https://localhost:7400/chat/")+app+"/")
		x.end(t)
		return strings.TrimSpace(x.text())
	}
	if on, other := status("myapp"), status("demo"); on != "200" || other != "404" {
		t.Errorf("the chat page has status %s, and that of another app %s; want 200 and 404", on, other)
	}
	run("off").end(t)
	if off := status("myapp"); off != "404" {
		t.Errorf("the chat page has status %s after it was turned off", off)
	}

	run("tokens").end(t)
	for _, name := range []string{"second", "third"} {
		n := run(name)
		n.wait(t, "link up")
		nodes = append(nodes, n)
	}
	retryUntil(t, regexp.MustCompile(`(?m)(^[01] .*fra-1@\d+ fra-2@\d+ fra-3@\d+.*\n){2}`), func() *terminal { return run("groups") })

	run("region").end(t)
	nodes = append(nodes, run("iad"))
	nodes[3].wait(t, "link up")
	for name, port := range map[string]string{"iad-2": "7404", "iad-3": "7405"} {
		command := strings.NewReplacer("iad-1", name, "7403", port).Replace(page.command(t, "iad", 0))
		n := startIn(t, dir, fmt.Sprintf("export STARLING_HOME=%q\n", t.TempDir())+ports.Replace(command))
		n.wait(t, "link up")
		nodes = append(nodes, n)
	}
	retryUntil(t, regexp.MustCompile(`(?m)^2 .*iad-1@\d+ iad-2@\d+ iad-3@\d+`), func() *terminal { return run("groups") })
	retryUntil(t, regexp.MustCompile(`iad-1`), func() *terminal { return run("verify") })

	sin := run("sin")
	sin.wait(t, "link up")
	retryUntil(t, regexp.MustCompile(`(?m)^3 .*sin-1@\d+`), func() *terminal { return run("groups") })
	run("close").end(t)
	left := run("groups")
	if left.end(t); strings.Contains(left.text(), "sin-1") {
		t.Errorf("the closed region still has replicas:\n%s", left.text())
	}
	sin.end(t)

	run("renew").end(t)
	startIn(t, dir, "openssl verify -CAfile fra-1/web-ca.crt -purpose sslserver -verify_hostname localhost fra-1/web.crt").end(t)
	for _, n := range nodes {
		n.interrupt(t)
	}
}

// retryUntil repeats a command until it succeeds and its output matches.
func retryUntil(t *testing.T, want *regexp.Regexp, run func() *terminal) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; <-time.After(again) {
		x := run()
		<-x.ended
		if x.cmd.ProcessState.Success() && want.MatchString(x.text()) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s did not print %s:\n%s", x.line, want, x.text())
		}
	}
}

// TestExamples runs the commands of examples/README.md. The browser half of the web app is
// tested in web/e2e.
func TestExamples(t *testing.T) {
	bin := t.TempDir()
	t.Setenv("GOBIN", bin)
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	page := open(t, "examples/README.md")
	data := filepath.Join(t.TempDir(), "node")
	ports := portsFrom(freePorts(t, 1))
	relocate := strings.NewReplacer("--data node", "--data "+data, "./node/", data+"/", "$PWD/node/", data+"/", "-ca node/", "-ca "+data+"/")
	block := func(name string) string { return relocate.Replace(ports.Replace(page.command(t, name, 0))) }
	run := func(script string) *terminal { return startIn(t, "examples", "set -e\n"+block("env")+"\n"+script) }

	start(t, "go install ./cmd/edge-node").end(t)
	node := startIn(t, "examples", block("node"))
	node.wait(t, "feature_level=")
	client := run(block("goclient"))
	client.end(t)
	client.wait(t, `alice: "hello from Go"`)

	mint := run(block("tokens"))
	mint.end(t)
	tokens := regexp.MustCompile(`(?m)^eyJ\S+`).FindAllString(mint.text(), -1)
	if len(tokens) != 3 {
		t.Fatalf("got %d tokens, want 3:\n%s", len(tokens), mint.text())
	}
	for _, token := range tokens {
		list := run("edge-node messages list notes --data " + data + " --token " + token)
		list.end(t)
		list.wait(t, "hello from Go")
	}

	backend := run("export PORT=0\n" + block("webapp"))
	backend.wait(t, "Open http://")
	url := regexp.MustCompile(`http://127\S+`).FindString(backend.text())
	for range 2 { // the second time, the room and the member exist
		join := run(`curl -sSf -H 'Content-Type: application/json' -d '{"user":"bob","room":"ops"}' ` + url + "/join")
		join.end(t)
		join.wait(t, `"room":"team/ops"`)
	}

	model := httptest.NewServer(&llmtest.Server{})
	defer model.Close()
	bot := run("export OPENAI_BASE_URL=" + model.URL + "/v1 OPENAI_API_KEY=none MODEL=" + llmtest.Model + "\n" + block("bot"))
	bot.wait(t, "helper is listening")
	ask, list, _ := strings.Cut(block("ask"), "\n")
	run(ask+"\nuntil "+list+" | grep 'You said'; do sleep 0.2; done").wait(t, "You said: What is a starling?")
	bot.interrupt(t)

	bot = run(block("gobot"))
	bot.wait(t, "listening as echo")
	ask, list, _ = strings.Cut(block("askgo"), "\n")
	run(ask+"\nuntil "+list+" | grep 'You said'; do sleep 0.2; done").wait(t, "echo: You said: Is anybody there?")
	bot.interrupt(t)

	node.interrupt(t)
	for _, installed := range []string{"examples/bot/node_modules", "examples/tokens/python/.venv", "examples/tokens/node/node_modules"} {
		if err := os.RemoveAll(installed); err != nil {
			t.Error(err)
		}
	}
}
