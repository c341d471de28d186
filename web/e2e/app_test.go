package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// storedText evaluates to all that the origin has in localStorage and IndexedDB.
const storedText = `(async () => {
	const result = (request) => new Promise((resolve) => { request.onsuccess = request.onerror = () => resolve(request.result) })
	const all = [{...localStorage}]
	for (const {name} of await indexedDB.databases()) {
		const request = indexedDB.open(name)
		request.onupgradeneeded = () => request.transaction.abort() // it was just deleted
		const db = await result(request)
		if (!db) continue
		for (const store of db.objectStoreNames) all.push(await result(db.transaction(store).objectStore(store).getAll()))
		db.close()
	}
	return JSON.stringify(all, (_, value) => value instanceof Uint8Array ? new TextDecoder().decode(value) : value)
})()`

// stores waits until the device's storage, or else the tab's, has a text or no longer has it.
func (p *tab) stores(onDevice bool, text string, want bool) {
	p.t.Helper()
	p.until(fmt.Sprintf("stores %q: %t (on the device: %t)", text, want, onDevice),
		`async (onDevice, text, want) => (onDevice ? await `+storedText+` : JSON.stringify(sessionStorage)).includes(text) === want`, onDevice, text, want)
}

// newTab opens a link in a browser's default profile, whose tabs share their storage.
func newTab(t *testing.T, browser context.Context, name, link string) *tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	return navigate(ctx, t, name, link)
}

// The page is installable, and works from the device while its only node is stopped.
func TestInstalledApp(t *testing.T) {
	t.Parallel()
	c, room := startChat(t), direct(zoe, jose)
	n, link := c.node, c.link(zoe, room)
	chat, _, _ := strings.Cut(link, "?")
	c.send(jose, room, "soon deleted")
	c.send(jose, room, "still here")
	browser, err := startChromium(t.Context(), n.trusting)
	if err != nil {
		t.Fatal(err)
	}
	first := newTab(t, browser, "the first tab", link)
	first.stores(false, "soon deleted", true)
	first.stores(true, "soon deleted", false)
	first.until("has its service worker", `() => !!navigator.serviceWorker.controller`)
	if got, err := chromedp.Call(first.ctx, page.GetInstallabilityErrors, cdp.Empty{}); err != nil || len(got.InstallabilityErrors) > 0 {
		t.Errorf("the page cannot be installed: %+v, %v", got, err)
	}
	second := newTab(t, browser, "the second tab", chat)
	second.sees("You are signed out")
	second.check("signed-out")

	first.type_("a draft")
	first.settings()
	first.clickOn("[name=stay]")
	first.click("Close")
	first.stores(true, "soon deleted", true)
	first.hasDraft("a draft")
	first.goTo("about:blank")
	c.cli("messages", "recall", room, "1", "--app", "myapp") // as the backend, which has no time limit
	n.stop()

	second.reload()
	second.click(jose.name)
	second.shows(".starling-log", "soon deleted")
	second.say("written offline")
	second.stores(true, "written offline", true)
	second.reload()
	second.shows("[data-status=pending]", "written offline")
	second.sees("You are offline")
	second.check("offline")
	n.start(t)
	second.shows("[data-status=sent]", "written offline")
	second.until("loses the deleted message", `() => !document.body.innerText.includes('soon deleted')`)
	second.stores(true, "soon deleted", false)
	if history := c.cli("messages", "list", room, "--as", jose.id, "--app", "myapp"); strings.Count(history, "written offline") != 1 || second.count("written offline") != 1 {
		t.Errorf("the page shows the message %d times, and the room has:\n%s", second.count("written offline"), history)
	}

	first.goTo(chat)
	first.click(jose.name)
	first.shows(".starling-log", "written offline")
	signOutEverywhere(second, first)
}

func signOutEverywhere(p, other *tab) {
	p.type_("a secret")
	p.stores(true, "a secret", true)
	p.settings()
	p.click("Sign out")
	p.sees("will be removed from this device")
	p.click("Sign out")
	for _, who := range []*tab{p, other} {
		who.sees("You are signed out")
		who.until("has no cache", `async () => !(await indexedDB.databases()).some(({name}) => name.startsWith('starling.cache.'))`)
		for _, text := range []string{"still here", "a secret", "eyJ"} { // a token starts with the last
			who.stores(true, text, false)
			who.stores(false, text, false)
		}
	}
}

func TestSignIn(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	chat, zoeToken, joseToken := c.url+"/chat/myapp/", c.token(zoe), c.token(jose)
	for _, room := range []string{"attic", "cellar"} {
		c.createRoom(room, "ACCESS_OPEN", "", ming, nil)
	}
	p := browse(t, zoe.name, chat+"#token=nonsense")
	p.sees("expired or is not valid")

	p.script("has what release 0.2.0 stored", `sessionStorage.token = `+quote(zoeToken)+`; localStorage.visited = '["attic", "`+direct(jose, ming)+`"]'`)
	p.click("Retry")
	p.rooms(teamTitle, "attic")
	p.click("attic")
	p.say("for my eyes")
	p.shows("[data-status=sent]", "for my eyes")
	p.stores(false, "for my eyes", true)
	// Erasing Zoë also removes a title that she has set.
	c.call("RoomService/SetSetting", object{"room": teamRoom, "name": "title", "value": teamTitle, "client_msg_id": newUUID()})
	c.cli("users", "erase", zoe.id, "--app", "myapp", "--yes")
	p.sees("expired or is not valid")
	p.stores(false, "for my eyes", false)
	if text := p.valueOf(`document.body.innerText`); strings.Contains(text, "edge-node") {
		t.Errorf("the page addresses an operator: %s", text)
	}
	p.click("Sign out")
	p.sees("You are signed out")
	p.stores(false, zoeToken, false)

	var requests atomic.Int32
	backend := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		if requests.Add(1) == 1 {
			http.Error(w, "<h1>Bad Gateway</h1>", http.StatusBadGateway)
			return
		}
		fmt.Fprintln(w, joseToken)
	}))
	t.Cleanup(backend.Close)
	expired := "e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp":1}`)) + ".AA"
	p.fill("Sign-in link", chat+"?room=cellar#token="+expired+"&token_url="+url.QueryEscape(backend.URL))
	p.click("Sign in")
	p.stores(false, joseToken, true)
	p.rooms(teamTitle, "cellar") // without the rooms that Zoë's list had
	p.say("with a renewed token")
	p.shows("[data-status=sent]", "with a renewed token")
}

// The finder and the settings load on demand, but work offline also if they have never been opened.
func TestUnusedViewsWorkOffline(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	browser, err := startChromium(t.Context(), c.node.trusting)
	if err != nil {
		t.Fatal(err)
	}
	p := newTab(t, browser, "the tab", c.link(zoe, teamRoom))
	p.rooms(teamTitle)
	p.until("has stored the views", `async () => {
		const name = (await caches.keys()).find((name) => name.startsWith('starling-page'))
		const files = name ? await (await caches.open(name)).keys() : []
		return ['app-settings-', 'app-views-'].every((file) => files.some(({url}) => url.includes(file)))
	}`)
	c.node.stop()
	p.typeIn(".starling-find > input", teamTitle)
	p.shows(".starling-finder", teamTitle)
	p.settings()
	p.sees("Stay signed in")
}
