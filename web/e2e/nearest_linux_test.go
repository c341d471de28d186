package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// acceptAndObserve accepts an invitation as soon as it shows, and notes when the badge first had each text.
const acceptAndObserve = `window.badges = {}
	new MutationObserver(() => {
		if (location.hash.startsWith('#invite=')) document.querySelector('.signin .starling-choice ~ .starling-button')?.click()
		badges[document.querySelector('.badge [role=status]')?.textContent ?? 'loading'] ??= Math.round(performance.now())
	}).observe(document, {subtree: true, childList: true, characterData: true})`

// sessionIn waits until the page is connected in a region, and returns the node.
func (p *tab) sessionIn(region string) string {
	p.t.Helper()
	p.shows(".badge.connected", " · "+region+" · ")
	return evaluate[string](p, `document.querySelector('.badge').innerText.split(' ')[0]`)
}

// traveler is Zoë's page in the reference deployment, with the team's room open.
type traveler struct {
	*tab
	r     *reference
	texts []string // sent and received
}

// A user in Singapore opens the shared name, which leads to Frankfurt. The test logs its times.
func TestNearestNode(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	r := startReference(t)
	r.cli("rooms", "move", teamRoom, "--to", "fra", "--app", "myapp") // pins it
	p := &traveler{tab: r.browser("sin", zoe.name), r: r}
	p.arrive()
	p.bring("drop", ".starling-log", "plan.txt", "leave at dawn")
	p.shows(".starling-uploads", "plan.txt")
	p.press("Enter")
	p.works("the arrival", func() {})

	node := p.sessionIn("sin")
	p.works("the loss of its node", func() { r.kill(node) })
	r.restart(node)
	r.awaitReplicas()
	p.works("the cut of its region", func() { r.pops["sin"].cutOff.Store(true) })
	p.works("a start during the cut", p.startAgain)
	r.pops["sin"].cutOff.Store(false)
	if os.Getenv("STARLING_LONG") != "" { // it takes up to two minutes
		p.awaitReturn()
	}
	r.await("pushes and webhooks arrive", func() bool { return r.pushes.Load() > 0 && r.webhooks.Load() > 0 })
	r.awaitReplicas()
	p.outliveOrigin()
}

func (p *traveler) arrive() {
	link := strings.Replace(p.r.invite(zoe), "#", "?room="+teamRoom+"#", 1)
	if !strings.HasPrefix(link, "https://"+sharedName) {
		p.t.Fatalf("the invitation %s does not have the shared name", link)
	}
	if _, err := chromedp.Call(p.ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: acceptAndObserve}); err != nil {
		p.t.Fatal(err)
	}
	p.goTo(link)
	p.sessionIn("sin")
	var asked time.Time
	p.r.await("the inbox is in Singapore", func() bool { asked = time.Now(); return p.r.regionOfRoom("inbox/"+zoe.id) == "sin" })
	answered, began := time.Now(), time.UnixMilli(evaluate[int64](p.tab, `Math.round(performance.timeOrigin)`))
	p.t.Logf("milliseconds from the navigation: %s", evaluate[string](p.tab, `JSON.stringify(badges)`))
	p.t.Logf("a lookup from %v to %v finds the inbox in sin", asked.Sub(began), answered.Sub(began))
	p.waitFor(".starling-log")
}

// works checks that the page sends, receives and opens a file after an event, and has each message once.
func (p *traveler) works(after string, event func()) {
	p.t.Helper()
	began := time.Now()
	event()
	sent, received := "sent after "+after, "received after "+after
	p.say(sent)
	p.r.send(jose, teamRoom, received)
	p.shows(".starling-room .starling-log", received) // the sidebar's preview can have it earlier
	p.r.await("the room has: "+sent, func() bool { return p.stored(sent) > 0 })
	p.shows("button.starling-file", "plan.txt")
	p.script("opens the file", `window.opened = ''; window.open = (url) => { opened = url }; document.querySelector('button.starling-file').click()`)
	p.until("gets the file", `async () => opened && (await (await fetch(opened)).text()) === 'leave at dawn'`)
	p.t.Logf("the page works %v after %s, at %s", time.Since(began).Round(time.Millisecond), after, evaluate[string](p.tab, `document.querySelector('.badge').innerText`))
	p.texts = append(p.texts, sent, received)
	for _, text := range p.texts {
		if shown, stored := p.count(text), p.stored(text); shown != 1 || stored != 1 {
			p.t.Errorf("after %s, %q is shown %d times and stored %d times", after, text, shown, stored)
		}
	}
}

// stored counts the messages with a text in the team's room.
func (p *traveler) stored(text string) (count int) {
	for _, message := range p.r.call("MessageService/ListMessages", object{"room": teamRoom})["messages"].([]any) {
		if message.(object)["content"] == text {
			count++
		}
	}
	return count
}

// startAgain loads the page with a token that it must renew first.
func (p *traveler) startAgain() {
	p.expireToken()
	p.reload()
}

func (p *traveler) awaitReturn() {
	began := time.Now()
	for poll := time.Tick(time.Second); !evaluate[bool](p.tab, `document.querySelector('.badge').innerText.includes(' · sin · ')`); {
		if (<-poll).Sub(began) > 5*time.Minute {
			p.t.Fatal("the page has not returned to Singapore within five minutes")
		}
	}
	p.t.Logf("the page returns %v after the repair", time.Since(began).Round(time.Second))
	p.works("the return", func() {})
}

// outliveOrigin starts the page and signs out while the only node of the shared name is dead.
func (p *traveler) outliveOrigin() {
	r := p.r
	p.until("has stored a script that it has not used", `async () => {
		const cache = await caches.open((await caches.keys()).find((name) => name.startsWith('starling-page')))
		return (await cache.keys()).some(({url}) => url.includes('app-zh-'))
	}`)
	r.url = "https://fra-2." + sharedName + referencePort
	p.works("a start without its origin", func() { r.kill("fra-1"); p.startAgain() })
	hasDevice := func() bool {
		devices, _ := r.call("SignInService/ListSignIns", object{"user": zoe.id})["signIns"].([]any)
		return len(devices) > 0
	}
	if !hasDevice() {
		p.t.Fatal("the device is not listed")
	}
	p.settings()
	p.click("Sign out")
	p.sees("will be removed from this device")
	p.click("Sign out")
	p.sees("You are signed out")
	p.until("makes the next single sign-on ask", `() => document.cookie.includes('starling-signed-out')`)
	r.await("the device has ended", func() bool { return !hasDevice() })
}
