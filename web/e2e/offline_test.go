package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// cloudAndSite is a cloud node and the box of the site plant. Pausing either cuts the site off.
type cloudAndSite struct {
	*mesh
	fra, plant, cloudAddr string
	cloud, box            *exec.Cmd
}

func startCloudAndSite(t *testing.T) cloudAndSite {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("needs Debian's package chromium")
	}
	return startCloudAndSiteAt(t, "fra", func() string { return freeAddress(t) })
}

// startCloudAndSiteAt takes the cloud's address and then the site's from nextAddress.
func startCloudAndSiteAt(t *testing.T, regions string, nextAddress func() string) cloudAndSite {
	t.Helper()
	m, home := &mesh{env: os.Environ()}, t.TempDir()
	fra, plant := filepath.Join(home, "fra"), filepath.Join(home, "plant")
	cloudAddr := nextAddress()
	m.run(t, "cluster", "init", fra, "--regions", regions, "--app", "works", "--open-app", "--listen", cloudAddr)
	file, _ := program() // built by run
	cloud := exec.Command(file, "run", "--data", fra, "--groups-per-region", "1")
	serve(t, cloud, "feature_level=")
	token := regexp.MustCompile(`--token '?([^\s']+)`).FindSubmatch(m.run(t, "sites", "add", "plant", "--apps", "works", "--data", fra))
	if token == nil {
		t.Fatal("sites add printed no token")
	}
	addr := nextAddress()
	box := exec.Command(file, "sites", "join", "--data", plant, "--token", string(token[1]), "--listen", addr, "--advertise", addr)
	serve(t, box, "listens on")
	return cloudAndSite{m, fra, plant, cloudAddr, cloud, box}
}

// awaitOutput repeats a command until its output matches a regular expression.
func (m *mesh) awaitOutput(t *testing.T, pattern string, args ...string) {
	t.Helper()
	want, end := regexp.MustCompile(pattern), time.Now().Add(within)
	for poll := time.Tick(200 * time.Millisecond); ; <-poll {
		if out := m.run(t, args...); want.Match(out) {
			return
		} else if time.Now().After(end) {
			t.Fatalf("%q printed %q, want %s", args, out, pattern)
		}
	}
}

// awaitHome waits until the site is a user's home. A node applies a token's home in the background.
func (m cloudAndSite) awaitHome(t *testing.T, user string) {
	t.Helper()
	m.awaitOutput(t, `plant \(ready\)`, "users", "home", user, "--app", "works", "--data", m.plant)
}

func (m cloudAndSite) awaitReadyForCut(t *testing.T) {
	t.Helper()
	m.awaitOutput(t, `ready for a cut +yes`, "sites", "show", "plant", "--data", m.fra)
}

func TestOfflineSite(t *testing.T) {
	t.Parallel()
	m := startCloudAndSite(t)
	fra, plant, cloudAddr, cloud, box := m.fra, m.plant, m.cloudAddr, m.cloud, m.box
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
	m.awaitHome(t, "pia")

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

func TestFirstSignInAtOfflineSite(t *testing.T) {
	t.Parallel()
	const adaID, boID = "0b8f6c1e-52d7-4c3a-9e41-7a1d2f6b8c90", "7c2e9a44-1f0b-4d68-b3a5-c94e0d71f256"
	m := startCloudAndSite(t)
	m.run(t, "messages", "send", "dm/36/"+adaID+"/"+boID, "older, in the cloud", "--as", adaID, "--app", "works", "--data", m.fra)
	links := strings.Fields(string(m.run(t, "apps", "chat-link", "works", adaID, boID, "--data", m.plant)))
	m.signal(t, m.cloud.Process.Pid, syscall.SIGSTOP)
	defer m.signal(t, m.cloud.Process.Pid, syscall.SIGCONT)

	ada, bo := browse(t, "ada", links[0], chromedp.IgnoreCertErrors), browse(t, "bo", links[1], chromedp.IgnoreCertErrors)
	ada.shows(".starling-sidebar", "The site plant is offline")
	ada.fill("Search or start a conversation", "@"+boID)
	ada.keys("\r")
	ada.shows(".starling-room h1", "Unknown user") // the site cannot load a name
	ada.shows(".starling-log", "Any earlier messages appear")
	bo.shows(".starling-sidebar", "The site plant is offline")
	bo.enter("")
	bo.script("notes sounds", `window.AudioContext = class extends AudioContext { constructor() { super(); window.chimed = true } }; undefined`)
	ada.say("first from ada")
	bo.until("is alerted", `() => window.chimed`)
	bo.shows(".starling-conversations", "first from ada")
	bo.do("opens the conversation", chromedp.Click(".starling-conversations li button"))
	bo.shows(".starling-log", "first from ada")
	bo.say("answer from bo")
	ada.shows(".starling-log", "answer from bo")
	ada.say("second from ada")
	bo.shows(".starling-conversations", "second from ada")
	ada.reload()
	const inOrder = `(want) => [...document.querySelectorAll('.starling-message')].map((e) => e.dataset.status + ' ' + e.innerText.match(/older|first|answer|second/)).join() === want`
	for _, p := range []*tab{ada, bo} {
		p.until("sees the pending messages", inOrder, "accepted first,accepted answer,accepted second")
	}
	bo.shoot("offline-direct.png", 1200, 800)

	m.signal(t, m.cloud.Process.Pid, syscall.SIGCONT)
	for _, p := range []*tab{ada, bo} {
		p.until("sees each message once", inOrder, "sent older,sent first,sent answer,sent second")
		p.until("sees the site online", `() => !document.body.innerText.includes('is offline')`)
	}
}
