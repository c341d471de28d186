//go:build compat

package compat

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"image"
	"image/png"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/feature/email/emailtest"
)

// A scenario runs the scripts in testdata against a cluster.
//
// A script has one CLI command per line, to which --json is added. "#" starts a comment.
// The prefix NAME=key stores that key of the output in $NAME. $HOOK is the backend's URL,
// $HOST is its address, and $SMTP that of a mail relay. A line that starts with [N] runs only from feature level N on.
// A line with the comment "expires" depends on the date, so archives omit it.
type scenario struct {
	*cluster
	backend *backend
	vars    map[string]string
	level   int
	lasting bool // omit the lines that expire
}

// A result holds the JSON values that one line of a script printed.
type result struct {
	Line   string
	Values []any
}

// newScenario starts a one-node cluster from b and writes the scripts' input files.
func newScenario(t *testing.T, b build, level int, regions string) *scenario {
	s := &scenario{backend: newBackend(t, "127.0.0.1:0"), cluster: emptyCluster(t, b, freeAddr(t)), level: level}
	s.setUp(regions)
	return s
}

func (s *scenario) setUp(regions string) {
	t := s.t
	s.initialize(regions, run(t, "", s.cli.binary, "apps", "content-key", "vault", "--in", "0s"))
	s.vars = map[string]string{"HOOK": s.backend.url, "HOST": strings.TrimPrefix(s.backend.url, "http://")}
	s.vars["SMTP"] = startMailRelay(t)
	var picture bytes.Buffer
	must(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 600, 400))))
	sent := time.Now().Add(-time.Hour) // within the app's retention, or the message could expire between two reads
	for name, text := range map[string]string{
		"picture.png":      picture.String(),
		"history.jsonl":    fmt.Sprintf(`{"room":"imported","access":"open","user":"ann","text":"hi","ts":%d,"client_msg_id":"m1"}`, sent.UnixMilli()),
		"replay.jsonl":     `{"t":1100521843636,"room":"replayed","from":"ann","kind":"message","text":"hi"}`,
		"secret.txt":       "the-secret",
		"smtp.password":    emailtest.Password,
		"backup.key":       s.do("backup key"),
		"manual.md":        "# Refunds\n\nA refund takes five days.\n",
		"apns.p8":          signingKey(t),
		"mattermost.jsonl": readFile(t, "testdata", "mattermost.jsonl"),
		"words.txt":        largeWordList(),
		"counter.js":       readFile(t, "testdata", "counter.js"),
	} {
		writeFile(t, filepath.Join(s.dir, name), text)
	}
}

// startMailRelay returns the address of an SMTP server that lasts as long as t.
func startMailRelay(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { must(t, listener.Close()) })
	relay := &emailtest.Relay{NoSTARTTLS: true}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go relay.Serve(conn, conn.LocalAddr().String())
		}
	}()
	return listener.Addr().String()
}

// signingKey returns a new key in the format of an APNs key file.
func signingKey(t *testing.T) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// largeWordList returns a filter that is too large for the directory, and so goes to the app store.
func largeWordList() string {
	var list strings.Builder
	for i := range 5000 {
		fmt.Fprintf(&list, "forbidden%d\n", i)
	}
	return list.String()
}

var capture = regexp.MustCompile(`^([A-Z]+)=(\w+) `)

// scriptLines returns the commands of testdata/NAME.txt that the scenario's feature level allows.
func (s *scenario) scriptLines(name string) (lines []string) {
	for line := range strings.Lines(readFile(s.t, "testdata", name+".txt")) {
		if s.lasting && strings.HasSuffix(line, "# expires\n") {
			continue
		}
		level := 0
		if _, err := fmt.Sscanf(line, "[%d]", &level); err == nil {
			_, line, _ = strings.Cut(line, "]")
		}
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) != "" && level <= s.level {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

// play runs a script. It repeats a line that fails, because a change such as a new app takes
// a moment to reach all nodes.
func (s *scenario) play(name string) (results []result) {
	s.t.Helper()
	for _, line := range s.scriptLines(name) {
		var r result
		eventually(s.t, line, func() (err error) {
			r, err = s.step(line)
			return err
		})
		results = append(results, r)
	}
	return results
}

func (s *scenario) step(line string) (result, error) {
	r := result{Line: line}
	out, err := s.try(os.Expand(capture.ReplaceAllString(line, ""), func(name string) string { return s.vars[name] }) + " --json")
	if err != nil {
		return r, err
	}
	if r.Values, err = decodeAll(out); err != nil {
		return r, fmt.Errorf("output is not JSON: %w: %s", err, out)
	}
	if m := capture.FindStringSubmatch(line); m != nil {
		var fields map[string]any
		err := json.Unmarshal([]byte(out), &fields)
		if s.vars[m[1]], _ = fields[m[2]].(string); err != nil || s.vars[m[1]] == "" {
			return r, fmt.Errorf("output has no key %q: %s", m[2], out)
		}
	}
	return r, nil
}

// fill plays write.txt and waits until its last message has reached the members' inboxes.
func (s *scenario) fill() []result {
	s.t.Helper()
	results := s.play("write")
	for _, user := range []string{"alice", "bob", "carol"} {
		eventually(s.t, "the inbox of "+user, func() error {
			out, err := s.try("inbox list --json --as " + user)
			if err == nil && !strings.Contains(out, "last-message") {
				err = fmt.Errorf("the last message is not in %s", out)
			}
			return err
		})
	}
	return results
}

func decodeAll(text string) (values []any, err error) {
	dec := json.NewDecoder(strings.NewReader(text))
	dec.UseNumber()
	for {
		var v any
		if err := dec.Decode(&v); err == io.EOF {
			return values, nil
		} else if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
}

// A backend receives webhooks. At /echo, it describes the request in its response. It is also
// an OpenID provider at /sso, and an embedding model at /v1.
type backend struct {
	url      string
	down     atomic.Bool // answer 503, so that a backlog builds up
	received sync.Map    // keys such as "team 6": a room and a seq
}

// newBackend serves at addr, as soon as no other run of the tests does.
func newBackend(t *testing.T, addr string) *backend {
	b := &backend{}
	server := &httptest.Server{Config: &http.Server{Handler: b}}
	eventually(t, "the backend's address", func() (err error) {
		server.Listener, err = net.Listen("tcp", addr)
		return err
	})
	server.Start()
	t.Cleanup(server.Close)
	b.url = server.URL
	return b
}

func (b *backend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Data struct {
			Room string
			Seq  int
		}
	}
	switch {
	case r.URL.Path == "/echo":
		body, _ := io.ReadAll(r.Body) // a short body fails the comparison
		fmt.Fprintf(w, "[%q,%q,%q]", r.Method, r.Header.Get("X-Probe"), body)
	case r.URL.Path == "/sso/.well-known/openid-configuration":
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"issuer":"%[1]s","authorization_endpoint":"%[1]s/auth","token_endpoint":"%[1]s/token","jwks_uri":"%[1]s/keys"}`, b.url+"/sso")
	case r.URL.Path == "/v1/embeddings":
		serveEmbeddings(w, r)
	case b.down.Load():
		w.WriteHeader(http.StatusServiceUnavailable)
	case json.NewDecoder(r.Body).Decode(&event) != nil:
		w.WriteHeader(http.StatusBadRequest)
	default:
		b.received.Store(fmt.Sprint(event.Data.Room, " ", event.Data.Seq), true)
		w.WriteHeader(http.StatusNoContent)
	}
}

// serveEmbeddings gives every input the same vector.
func serveEmbeddings(w http.ResponseWriter, r *http.Request) {
	var request struct{ Input []string }
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var vectors []string
	for i := range request.Input {
		vectors = append(vectors, fmt.Sprintf(`{"index":%d,"embedding":[0.6,0.8]}`, i))
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"data":[%s]}`, strings.Join(vectors, ","))
}
