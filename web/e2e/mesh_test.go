package e2e

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// mesh is `edge-node dev` with a process for each node.
type mesh struct {
	Nodes []struct {
		ID   string
		PID  int
		Page string
		QUIC string
	}
	Context string
	Links   map[string]string
	LAN     []string
	tokens  map[string]string
	env     []string
	browser []chromedp.ExecAllocatorOption
}

// program builds edge-node once, unless STARLING_BIN names one that is already built.
var program = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "starling-e2e-")
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, "edge-node")
	if built := os.Getenv("STARLING_BIN"); built != "" {
		return file, os.Symlink(built, file)
	}
	build := exec.Command("go", "build", "-trimpath", "-o", file, "./cmd/edge-node")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return file, nil
})

func TestMain(m *testing.M) {
	if flag.Parse(); *inFirefox {
		_ = flag.Set("test.parallel", "1") // the windows share the focus
	}
	code := m.Run()
	endFirefox()
	endChromium()
	if file, err := program(); err == nil {
		_ = os.RemoveAll(filepath.Dir(file))
	}
	os.Exit(code)
}

func startMesh(t *testing.T, args ...string) *mesh {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("needs Debian's package chromium")
	}
	file, err := program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file, append([]string{"dev", "--processes", "--json"}, args...)...)
	cmd.Env = append(os.Environ(), "STARLING_HOME="+t.TempDir())
	cmd.Stderr = t.Output()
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
	m := &mesh{env: cmd.Env}
	if err == nil {
		err = json.Unmarshal(line, m)
	}
	var context struct{ Tokens map[string]string }
	text, readErr := os.ReadFile(m.Context)
	if err != nil || readErr != nil || json.Unmarshal(text, &context) != nil {
		t.Fatalf("the mesh did not start: %v, %v", err, readErr)
	}
	m.tokens = context.Tokens
	return m
}

// run has edge-node do something on the mesh, and returns what it prints.
func (m *mesh) run(t *testing.T, args ...string) []byte {
	t.Helper()
	file, err := program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file, args...)
	cmd.Env, cmd.Stderr = m.env, t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", args, err)
	}
	return out
}

// asks has edge-node say something as JSON.
func (m *mesh) asks(t *testing.T, result any, args ...string) {
	t.Helper()
	if err := json.Unmarshal(m.run(t, append(args, "--json")...), result); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
}

func (m *mesh) signal(t *testing.T, pid int, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, s); err != nil {
		t.Fatal(err)
	}
}

// open signs a user in at a node.
func (m *mesh) open(t *testing.T, user string, node int, room string) *tab {
	t.Helper()
	return open(t, user, fmt.Sprintf("%s/?room=%s#token=%s", m.Nodes[node].Page, room, m.tokens[user]), m.browser...)
}

// open signs a user in by a link.
func open(t *testing.T, user, link string, more ...chromedp.ExecAllocatorOption) *tab {
	t.Helper()
	began := time.Now()
	p := browse(t, user, link, more...)
	p.until("is in", `() => document.querySelector('.starling-room textarea') && document.querySelector('.badge.connected') && !/Loading…|加载中/.test(document.body.innerText)`)
	paint := evaluate[float64](p, `performance.getEntriesByName('first-contentful-paint')[0]?.startTime ?? 0`)
	t.Logf("%s sees the page after %.0f ms, and is in after %v", user, paint, time.Since(began).Round(time.Millisecond))
	return p
}
