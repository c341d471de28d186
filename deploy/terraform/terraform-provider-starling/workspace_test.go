package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// TestMain serves the provider if Terraform has started the test binary as a plugin.
func TestMain(m *testing.M) {
	if os.Getenv("TF_PLUGIN_MAGIC_COOKIE") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// workspace is a folder in which a test runs single Terraform commands, as a user would.
type workspace struct {
	*started
	dir string
	// route is the context that Terraform gets. It may name a proxy.
	route string
}

func newWorkspace(m *started) *workspace {
	w := &workspace{m, m.t.TempDir(), m.context}
	w.useProvider(w.must(os.Executable()))
	w.write("provider.tf", "terraform {\n required_providers {\n starling = { source = \"starling-im/starling\" }\n }\n}\n")
	return w
}

func (w *workspace) must(s string, err error) string {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
	return s
}

func (w *workspace) write(name, text string) {
	w.must("", os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600))
}

func (w *workspace) useProvider(program string) {
	plugins := w.t.TempDir()
	w.must("", os.Symlink(program, filepath.Join(plugins, "terraform-provider-starling")))
	w.write("rc", fmt.Sprintf("provider_installation {\n dev_overrides {\n \"starling-im/starling\" = %q\n }\n}\n", plugins))
}

// intercept puts a proxy between Terraform and the cluster. The first request whose body contains part
// goes to handle, which may forward it. The response is sent when handle returns.
func (w *workspace) intercept(part string, handle func(rw http.ResponseWriter, forward func())) {
	cluster := w.api()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: cluster.ServerName})
	proxy.Transport = cluster.client.Transport
	var done atomic.Bool
	server := httptest.NewTLSServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the cluster refuses a partial body
		r.Body = io.NopCloser(bytes.NewReader(body))
		if !bytes.Contains(body, []byte(part)) || done.Swap(true) {
			proxy.ServeHTTP(rw, r)
			return
		}
		response := httptest.NewRecorder()
		handle(response, func() { proxy.ServeHTTP(response, r) })
		maps.Copy(rw.Header(), response.Header())
		rw.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(rw) // Terraform may have ended
	}))
	w.t.Cleanup(server.Close)
	route, err := json.Marshal(meshContext{
		Nodes: []struct{ Addr string }{{server.Listener.Addr().String()}}, ServerName: "127.0.0.1", Keys: cluster.Keys,
		CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
	})
	w.route = w.must(string(route), err)
}

func (w *workspace) command(args ...string) *exec.Cmd {
	cmd := exec.Command("terraform", args...)
	cmd.Dir = w.dir
	cmd.Env = append(os.Environ(), "TF_CLI_CONFIG_FILE="+filepath.Join(w.dir, "rc"), "CHECKPOINT_DISABLE=1", "TF_CLI_ARGS=-no-color", contextVariable+"="+w.route)
	return cmd
}

// terraform runs a command, and returns its output on one line. It must fail with the text refusal, or succeed if that is empty.
func (w *workspace) terraform(refusal string, args ...string) string {
	w.t.Helper()
	raw, err := w.command(args...).CombinedOutput()
	out := strings.Join(strings.Fields(string(raw)), " ")
	if (err == nil) != (refusal == "") || !strings.Contains(out, refusal) {
		w.t.Fatalf("terraform %v: %v, want the error %q:\n%s", args, err, refusal, raw)
	}
	return out
}

// apply applies a configuration, after which the plan must be empty.
func (w *workspace) apply(config string) string {
	w.t.Helper()
	w.write("main.tf", config)
	out := w.terraform("", "apply", "-auto-approve")
	w.terraform("", "plan", "-detailed-exitcode")
	return out
}

// fails requires that applying a configuration fails.
func (w *workspace) fails(config, refusal string) {
	w.t.Helper()
	w.write("main.tf", config)
	w.terraform(refusal, "apply", "-auto-approve")
}

// refuses requires that the plan of a configuration fails with each of the texts.
func (w *workspace) refuses(config string, refusals ...string) {
	w.t.Helper()
	w.write("main.tf", config)
	w.has(w.terraform(refusals[0], "plan"), refusals...)
}

// has requires that text contains each part, except those that start with "!", which it must lack.
func (w *workspace) has(text string, parts ...string) {
	w.t.Helper()
	for _, part := range parts {
		if bare, lacks := strings.CutPrefix(part, "!"); strings.Contains(text, bare) == lacks {
			w.t.Fatalf("want %s in %s", part, text)
		}
	}
}

// shows is has for the JSON output of an edge-node command.
func (w *workspace) shows(command string, parts ...string) {
	w.t.Helper()
	w.has(w.run(append(strings.Fields(command), "--json")...), parts...)
}

// block returns a resource with one attribute per argument.
func block(kind, label string, attributes ...string) string {
	return fmt.Sprintf("resource \"starling_%s\" %q {\n%s\n}\n", kind, label, strings.Join(attributes, "\n"))
}
