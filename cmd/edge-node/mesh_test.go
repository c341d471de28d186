package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/starling-im/starling/cmd/edge-node/internal/devcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// asProgram makes the test binary be edge-node, so that tests can start it as
// processes of their own, and kill them.
const asProgram = "EDGE_NODE_TEST_RUN"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" || nodecmd.IsFunctionWorker(os.Args) {
		main()
	}
	if addr := os.Getenv(asBackend); addr != "" {
		serveBackend(addr, os.Getenv(asBackend+"_FILE"))
	}
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", atOnce)
	}
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/letsencrypt/pebble/v2/va.VAImpl.processTasks"), // it has no end
		// A probe of a stopped peer outlives Shutdown until its timeout. A memberlist that was
		// not shut down has other goroutines too.
		goleak.IgnoreTopFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"),
	)
}

// program is a run of edge-node as a process.
func program(t testing.TB, home string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, args...)
	cmd.Env = append(os.Environ(), asProgram+"=1", "STARLING_HOME="+home)
	cmd.Stderr = testLog{t, args[0]}
	t.Cleanup(func() { // what still runs would write to the log of a test that is over
		if cmd.Process != nil && cmd.ProcessState == nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
	})
	return cmd
}

// testLog shows what a process says when its test fails.
type testLog struct {
	t    testing.TB
	name string
}

func (l testLog) Write(p []byte) (int, error) {
	l.t.Logf("%s: %s", l.name, bytes.TrimSpace(p))
	return len(p), nil
}

// heard keeps what a process writes and passes it on.
type heard struct {
	also io.Writer
	mu   sync.Mutex
	text bytes.Buffer
}

func (h *heard) Write(p []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.text.Write(p)
	return h.also.Write(p)
}

func (h *heard) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.text.String()
}

// output runs a command of edge-node to its end, which must be good, and returns what it
// printed. A process of its own would take longer to start than most commands take.
func output(t *testing.T, home, stdin string, args ...string) string {
	t.Helper()
	out := heard{also: io.Discard} // locked, because chat can still print after run returns
	if status := run(t.Context(), append([]string{"--home", home}, args...), strings.NewReader(stdin), &out, testLog{t, args[0]}); status != exitOK {
		t.Fatalf("%q: status %d", args, status)
	}
	return out.String()
}

// lines decodes the lines of a command's output.
func lines[T any](t *testing.T, out string) (all []T) {
	t.Helper()
	for line := range strings.Lines(out) {
		var v T
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatalf("line %q: %v", line, err)
		}
		all = append(all, v)
	}
	return all
}

// devMesh is a mesh that dev keeps running.
type devMesh struct {
	devcmd.ReadyInfo
	cmd  *exec.Cmd
	home string
	said *heard // what dev and its nodes wrote to stderr
	lives
}

// startMesh starts dev --processes and waits until it is ready.
func startMesh(t testing.TB, home, data string, args ...string) *devMesh {
	t.Helper()
	m := &devMesh{home: home, cmd: program(t, home, append([]string{"dev", "--json", "--processes", "--data", data}, args...)...)}
	m.said = &heard{also: m.cmd.Stderr}
	m.cmd.Stderr = io.MultiWriter(m.said, &m.lives)
	out, err := m.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := m.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		m.kill()
		if m.raced {
			t.Error("there is a data race in a node, see above")
		}
	})
	first, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("dev said %q: %v", first, err)
	}
	if err := json.Unmarshal([]byte(first), &m.ReadyInfo); err != nil || !m.Ready {
		t.Fatalf("dev said %q: %v", first, err)
	}
	return m
}

// kill ends dev, and so all nodes, at once. It may be called twice.
func (m *devMesh) kill() {
	_ = m.cmd.Process.Kill()
	_ = m.cmd.Wait()
}

// stop ends dev as Ctrl-C does and returns how long that took.
func (m *devMesh) stop(t *testing.T) time.Duration {
	t.Helper()
	began := time.Now()
	if err := m.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := m.cmd.Wait(); err != nil {
		t.Errorf("dev ended with %v", err)
	}
	return time.Since(began)
}

func killNode(t *testing.T, pid int) {
	t.Helper()
	p, err := os.FindProcess(pid)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Kill(); err != nil {
		t.Fatal(err)
	}
}

const sample = "testdata/sample.jsonl"

// record is a line of a file to replay.
type record struct {
	Room string `json:"room"`
	From string `json:"from"`
	Kind string `json:"kind"`
	Text string `json:"text"`
}
