package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

func (c *chatApp) invite(who person) string {
	return strings.TrimSpace(c.cli("apps", "invite", "myapp", who.id))
}

func TestLinksOnSignedInDevice(t *testing.T) {
	t.Parallel()
	app := startChat(t)
	p, _ := browseWithProfile(t, t.TempDir(), strings.Replace(app.invite(zoe), "#invite=", "#login=", 1))
	p.click("Accept invitation") // this tab began no login
	p.sees(teamTitle)
	p.stores(false, `\"name\":\"`+zoe.name, true)
	follow := func(link string) { p.goTo("about:blank"); p.goTo(link) }
	for _, link := range []string{app.link(jose, ""), app.invite(jose)} {
		follow(link)
		p.sees("It signs " + zoe.name + " out on this device, and signs another user in")
		p.click("Keep my account")
		p.sees(teamTitle)
	}
	follow(app.link(zoe, ""))
	p.sees(teamTitle)
	p.stores(true, "s1.", true)

	follow(app.invite(jose))
	p.click("Switch account")
	p.click("Accept invitation")
	p.sees(teamTitle)
	app.call("ModerationService/SuspendUser", object{"user": jose.id})
	p.sees("Your account is suspended")
	p.reload()
	p.sees("Your account is suspended")
	p.script("loses the server", `void (window.fetch = async () => new Response('', { status: 503 }))`)
	p.click("Sign out")
	p.sees("The server did not confirm the sign-out")
	p.stores(true, "s1.", false)
}

// shortFirstToken replaces a tab's first token, because those of a node last an hour. It holds the
// request for the next one until the other tab asks too.
const shortFirstToken = `{
	const original = fetch
	let first = true
	window.fetch = async (url, init) => {
		if (url !== '/v1/sign-in/token') return original(url, init)
		if (first) return (first = false), new Response(%q)
		localStorage.renews%d = true
		while (!localStorage.renews0 || !localStorage.renews1) await new Promise((resolve) => addEventListener('storage', resolve))
		const response = await original(url, init)
		window.renewed = response.ok
		return response
	}
}`

func TestTwoTabsOutliveTheirToken(t *testing.T) {
	t.Parallel()
	app := startChat(t)
	printed := strings.Split(strings.TrimSpace(app.cli("apps", "invite", "myapp", zoe.id, "--qr")), "\n")
	if len(printed) < 25 || printed[0] != zoe.id+":" || !strings.Contains(printed[3], "█ ▄▄▄▄▄ █") { // package devcmd decodes such a code
		t.Errorf("want the user, a QR code and the link, got %q", printed)
	}
	address, code, _ := strings.Cut(printed[len(printed)-1], "#")
	first, _ := browseWithProfile(t, t.TempDir(), address+"#"+code)
	first.click("Accept invitation")
	first.sees(teamTitle)
	tabs := []*tab{first, newTab(t, first.ctx, "second", "about:blank")}
	token := app.mintFor(5*time.Second, object{"sub": zoe.id, "starling_sign_in": strings.Split(code, ".")[3]})
	for i, p := range tabs {
		script := page.AddScriptToEvaluateOnNewDocumentParams{Source: fmt.Sprintf(shortFirstToken, token, i)}
		if _, err := chromedp.Call(p.ctx, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
			t.Fatal(err)
		}
		p.goTo(address + "?room=" + teamRoom)
	}
	status := fmt.Sprintf(`fetch('/starling.api.v1.SignInService/ListSignIns', {
		method: 'POST', body: '{"user":%q}', headers: { 'Content-Type': 'application/json', Authorization: 'Bearer %s' },
	}).then((response) => response.status)`, zoe.id, token)
	for poll, end := time.Tick(time.Second), time.Now().Add(2*time.Minute); evaluate[int](first, status) != 401; {
		if (<-poll).After(end) {
			t.Fatal("the node still accepts the token")
		}
	}
	app.send(jose, teamRoom, "after the expiry")
	for _, p := range tabs {
		p.until("has renewed its token", `() => window.renewed`)
		p.sees("after the expiry")
	}
}
