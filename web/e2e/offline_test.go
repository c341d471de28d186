package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
)

// Pausing the cloud's only node cuts the site off.
func TestOfflineSite(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("needs Debian's package chromium")
	}
	m, home := &mesh{env: os.Environ()}, t.TempDir()
	fra, plant := filepath.Join(home, "fra"), filepath.Join(home, "plant")
	cloudAddr := freeAddress(t)
	m.run(t, "cluster", "init", fra, "--regions", "fra", "--app", "works", "--listen", cloudAddr)
	file, _ := program() // built by run
	cloud := exec.Command(file, "run", "--data", fra, "--groups-per-region", "1")
	serve(t, cloud, "feature_level=")
	token := regexp.MustCompile(`--token '?([^\s']+)`).FindSubmatch(m.run(t, "sites", "add", "plant", "--apps", "works", "--data", fra))
	if token == nil {
		t.Fatal("sites add printed no token")
	}
	addr := freeAddress(t)
	box := exec.Command(file, "sites", "join", "--data", plant, "--token", string(token[1]), "--listen", addr, "--advertise", addr)
	serve(t, box, "listens on")
	link := strings.Fields(string(m.run(t, "apps", "chat-link", "works", "pia", "--data", plant)))[0]
	pia := browse(t, "pia", link, chromedp.IgnoreCertErrors)
	pia.sees("Choose a conversation")
	visit := func(room string) {
		pia.fill("Search or start a conversation", "#"+room)
		pia.keys("\r")
		pia.shows(".starling-room h1", room)
	}
	for _, room := range []string{"plant/line", "office"} {
		m.run(t, "messages", "send", room, "hello in "+room, "--as", "kai", "--app", "works", "--data", fra)
		visit(room)
		pia.shows(".starling-room", "hello in "+room)
	}
	m.run(t, "messages", "send", "archive", "never read here", "--as", "kai", "--app", "works", "--data", fra)

	m.signal(t, cloud.Process.Pid, syscall.SIGSTOP)
	defer m.signal(t, cloud.Process.Pid, syscall.SIGCONT)
	pia.say("queued for the office")
	pia.shows(".starling-sidebar", "The site plant is offline")
	pia.shows(".starling-room", "This conversation is waiting")
	pia.until("sees only the cloud's room waiting", `() => {
		const waits = (room) => [...document.querySelectorAll('.starling-conversations li')].find((e) => e.innerText.includes(room)).innerText.includes('Waiting')
		return waits('office') && !waits('plant/line')
	}`)
	pia.reload()
	pia.shows(".starling-room", "hello in office")
	pia.shows(".starling-sidebar", "The site plant is offline")
	pia.shoot("offline-site.png", 1200, 800)
	visit("archive")
	pia.shows(".starling-room", "This conversation is waiting")

	m.signal(t, cloud.Process.Pid, syscall.SIGCONT)
	pia.shows(".starling-room", "never read here")
	pia.until("sees the site online", `() => !document.body.innerText.includes('is offline')`)

	m.run(t, "rooms", "create", "~plant/crew", "--access", "group", "--as", "kai", "--app", "works", "--data", plant)
	m.run(t, "messages", "send", "~plant/crew", "from the plant", "--as", "kai", "--app", "works", "--data", plant)
	link = strings.Fields(string(m.run(t, "apps", "chat-link", "works", "kai", "--url", "https://"+cloudAddr, "--data", fra)))[0]
	kai := browse(t, "kai", link, chromedp.IgnoreCertErrors)
	kai.sees("from the plant")
	kai.fill("Search or start a conversation", "crew")
	kai.keys("\r")
	kai.shows(".starling-room", "from the plant")
	m.signal(t, box.Process.Pid, syscall.SIGSTOP)
	defer m.signal(t, box.Process.Pid, syscall.SIGCONT)
	kai.say("queued for the plant")
	kai.shows(".starling-room", "This conversation is offline")
	m.signal(t, box.Process.Pid, syscall.SIGCONT)
	kai.until("sees the conversation online", `() => !document.body.innerText.includes('is offline')`)
}
