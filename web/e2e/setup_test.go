package e2e

import (
	"bufio"
	"cmp"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// productionNode is a running node that `edge-node setup` created.
type productionNode struct {
	mesh
	data string
	// trusting starts a browser that trusts the node's local CA.
	trusting chromedp.ExecAllocatorOption
	process  *exec.Cmd
}

func setUp(t *testing.T, runFlags ...string) *productionNode {
	t.Helper()
	if _, err := exec.LookPath("certutil"); err != nil {
		t.Skip("needs Debian's packages chromium and libnss3-tools")
	}
	home := t.TempDir()
	n := &productionNode{mesh: mesh{env: os.Environ()}, data: filepath.Join(home, "node"), trusting: chromedp.Env("HOME=" + home)}
	steps := string(n.run(t, append(n.readmeCommands(t)[0], "--region", "fra", "--listen", freeAddress(t))...))
	trustLocalCA(t, home, steps)
	n.start(t, runFlags...)
	return n
}

// trustLocalCA runs the command that setup has printed, for the browsers of a home folder.
func trustLocalCA(t *testing.T, home, steps string) {
	t.Helper()
	_, command, _ := strings.Cut(steps, "Linux, Chrome")
	command, _, _ = strings.Cut(command, "\n")
	trust := exec.Command("sh", "-c", command)
	trust.Env = append(os.Environ(), "HOME="+home)
	if out, err := trust.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}
}

// readmeCommands returns the arguments of the README's production commands, with this node's paths.
// setUp has run the first two.
func (n *productionNode) readmeCommands(t *testing.T) (commands [][]string) {
	t.Helper()
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(readme), "## Run it in production")
	_, block, _ := strings.Cut(section, "```sh\n")
	block, _, _ = strings.Cut(block, "```")
	paths := map[string]string{"./node": n.data, "slack-export.zip": n.exportFile()}
	for line := range strings.Lines(block) {
		args := strings.Fields(strings.TrimPrefix(line, "edge-node "))
		for i, arg := range args {
			args[i] = cmp.Or(paths[arg], arg)
		}
		commands = append(commands, args)
	}
	if len(commands) < 3 || !slices.Equal(commands[1], []string{"run", "--data", n.data}) {
		t.Fatalf("the README's production commands are %q, want setup, run and more", commands)
	}
	return commands
}

func (n *productionNode) exportFile() string { return n.data + "-export.zip" }

func (n *productionNode) start(t *testing.T, flags ...string) {
	t.Helper()
	file, _ := program() // built by setUp
	ready := "feature_level="
	if n.process != nil { // only the first start raises the level
		ready = "listens on"
	}
	n.process = exec.Command(file, append([]string{"run", "--data", n.data}, flags...)...)
	serve(t, n.process, ready)
}

func (n *productionNode) stop() {
	_ = n.process.Process.Kill()
	_ = n.process.Wait()
}

func freeAddress(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// serve runs a server until the test ends, and returns its first line that contains ready.
func serve(t *testing.T, cmd *exec.Cmd, ready string) string {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGINT)
		_ = cmd.Wait()
	})
	for lines := bufio.NewScanner(out); lines.Scan(); {
		t.Log(lines.Text())
		if strings.Contains(lines.Text(), ready) {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return lines.Text()
		}
	}
	t.Fatalf("%s ended before it printed %q", cmd, ready)
	return ""
}

// Without its optional steps, the README's way to production ends with two users chatting in a closed app.
func TestSetupChatPage(t *testing.T) {
	t.Parallel()
	n := setUp(t)
	links := strings.Fields(string(n.run(t, "apps", "invite", "myapp", "alice", "bob", "--data", n.data)))
	if len(links) != 2 {
		t.Fatalf("got the links %q, want two", links)
	}
	alice, bob := browse(t, "alice", links[0], n.trusting), browse(t, "bob", links[1], n.trusting)
	for p, other := range map[*tab]string{alice: "bob", bob: "alice"} {
		p.click("Accept invitation")
		p.sees("Choose a conversation")
		p.fill("Search or start a conversation", "@"+other)
		p.keys("\r")
		p.shows(".starling-room h1", other)
	}
	alice.say("hello, bob")
	bob.sees("hello, bob")
	bob.say("hello, alice")
	alice.sees("hello, alice")
	alice.shoot("setup.png", 1200, 800)
}

func TestExampleWebApp(t *testing.T) {
	t.Parallel()
	n := setUp(t)
	const dir = "../../examples/webapp"
	install := exec.Command("npm", "ci", "--ignore-scripts", "--silent")
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("npm ci: %v: %s", err, out)
	}
	settings, err := os.ReadFile(filepath.Join(n.data, "app.env"))
	if err != nil {
		t.Fatal(err)
	}
	backend := exec.Command("node", "server.js")
	backend.Dir = dir
	backend.Env = append(append(os.Environ(), "PORT=0", "NODE_EXTRA_CA_CERTS="+filepath.Join(n.data, "web-ca.crt")), strings.Fields(string(settings))...)
	url := strings.TrimPrefix(serve(t, backend, "Open "), "Open ")

	join := func(user string) *tab {
		p := browse(t, user, url, n.trusting)
		p.do("joins", chromedp.SendKeys("[name=user]", user+"\r"), chromedp.WaitVisible("[name=text]"))
		return p
	}
	alice, bob := join("alice"), join("bob")
	alice.do("sends", chromedp.SendKeys("[name=text]", "<b>hello</b>\r"))
	bob.sees("alice: <b>hello</b>")
}
