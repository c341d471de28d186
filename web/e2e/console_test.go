package e2e

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// TestConsole uses every page of the admin console, in one tab and on one cluster.
func TestConsole(t *testing.T) {
	t.Parallel()
	c := startConsole(t)
	c.step("sign in", console.signsIn)
	c.step("app and key", console.createsAppAndKey)
	c.step("configuration", console.configuresApp)
	c.step("moderation", console.moderates)
	c.step("webhooks", console.managesWebhooks)
	c.step("bots and knowledge", console.managesBots)
	c.step("functions", console.managesFunctions)
	c.step("usage", console.pricesUsage)
	c.await("", "GroupService/ListGroups", object{}, `r.groups?.every((g) => g.replicas?.filter((replica) => replica.voter).length === 3)`)
	c.step("trace", console.tracesMessage)
	c.step("forecast", console.showsForecast)
	c.step("cluster", console.managesCluster)
	c.step("delete app", console.deletesApp)
	c.step("support", console.supportsUser)
	c.step("drain", console.drainsNode)
	c.step("app administrator", console.limitsAdministrator)
	c.step("replaced session", console.noticesReplacedSession)
	c.step("end of session", console.endsSession)
}

// follow opens a link in the loaded page, as pasting it into the address bar does.
func (c console) follow(link string) {
	c.t.Helper()
	c.do("follows a link", js(`location.href = `+quote(link)))
}

func (c console) signsIn() {
	c.sees("edge-node console --app")
	c.watch()
	c.inspect("sign-in")

	link := c.link("--name", "ops")
	c.do("opens the link in a new page", chromedp.Navigate("about:blank"), chromedp.Navigate(link))
	c.sees("ops\nOperator")
	addresses := evaluate[[]string](c.tab, `[location.href, ...navigation.entries().map((entry) => entry.url)]`)
	if strings.Contains(strings.Join(addresses, " "), "code=") {
		c.t.Errorf("the code is still in the address bar or the history: %q", addresses)
	}
	c.reload()
	c.sees("ops\nOperator")
	c.follow(link)
	c.sees("has expired or was already used")
	c.push("Close")
	c.watch()
}

func (c console) createsAppAndKey() {
	c.visit("apps", "myapp")
	c.do("creates an app with the keyboard", chromedp.Focus(".page-head .primary"), chromedp.KeyEvent(kb.Enter), chromedp.WaitVisible("dialog[open]"), chromedp.KeyEvent("shop"+kb.Enter))
	c.secret()
	c.inspect("secret")
	c.do("closes the dialog", chromedp.KeyEvent(kb.Escape))
	c.until("is back on the button", `() => !document.querySelector('dialog') && document.activeElement.textContent === 'Create app'`)
	c.sees("shop")
	c.inspect("apps")

	c.visit("apps/shop/keys")
	c.push("Create key")
	c.fill("Key ID", "mobile")
	c.do("unchecks two scopes", chromedp.Click("[value=manage]"), chromedp.Click("[value=act_as]"))
	c.push("Create")
	secret := c.secret()
	c.submit("Close")
	c.until("sees the key", `() => [...document.querySelectorAll('tr')].some((row) => row.innerText.split(/\s+/).join(' ').includes('mobile read send Delete'))`)
	if len(secret) < 32 || strings.Contains(evaluate[string](c.tab, `document.documentElement.outerHTML`), secret) {
		c.t.Errorf("the secret %q is too short, or still in the page", secret)
	}
	c.inspect("keys")

	c.push("Delete: mobile")
	c.sees("Delete key mobile?")
	c.do("presses Enter, which cancels", chromedp.KeyEvent(kb.Enter))
	c.misses("Delete key mobile?")
	if keys := c.call("", "AppService/ListKeys", object{"app": "shop"})["keys"].([]any); len(keys) != 2 {
		c.t.Errorf("after a cancelled deletion, the keys are %v", keys)
	}
}

func (c console) deletesApp() {
	c.call("", "AppService/CreateApp", object{"app": "trial"})
	c.visit("apps", "trial")
	c.push("Delete: trial")
	c.fill("Type the name to confirm", "shop")
	c.push("Delete")
	c.sees("“shop” is not the name")
	c.call("", "AppService/GetApp", object{"app": "trial"})
	c.fill("Type the name to confirm", "trial")
	c.submit("Delete")
	c.misses("trial")
}

func (c console) limitsAdministrator() {
	c.follow(c.link("--app", "shop", "--name", "maria"))
	c.sees("maria\nApp administrator")
	links := evaluate[[]string](c.tab, `[...document.querySelectorAll('.side a')].map((a) => a.hash.slice(2))`)
	if len(links) < 10 || slices.ContainsFunc(links, func(link string) bool { return !strings.HasPrefix(link, "apps/shop/") }) {
		c.t.Errorf("the administrator's menu links to %q", links)
	}
	for _, link := range links {
		c.visit(link)
		if alert := evaluate[string](c.tab, `document.querySelector('[role=alert]')?.innerText ?? ''`); alert != "" {
			c.t.Errorf("%s: %s", link, alert)
		}
	}
	c.visit("apps/shop/keys", "mobile")
	c.misses("Create key")
	for _, path := range []string{"apps", "nodes", "apps/myapp/keys"} {
		c.visit(path, "Page not found")
	}
	for method, request := range map[string]object{"NodeService/ListNodes": {}, "AppService/ListApps": {}, "AppService/ListKeys": {"app": "myapp"}} {
		if response := c.try("shop", method, request); response["code"] != "permission_denied" && response["code"] != "not_found" {
			c.t.Errorf("%s answers the administrator of shop with %v", method, response)
		}
	}

	c.visit("apps/shop/rooms/support")
	c.switchTo("中文", "zh-Hans")
	c.sees("应用管理员")
	c.sees("已封禁")
	c.watch()
	c.inspect("chinese")
	c.switchTo("English", "en")
	c.sees("App administrator")
}

// noticesReplacedSession replaces the cookie behind the page's back, as a sign-in in another tab does.
func (c console) noticesReplacedSession() {
	c.visit("apps/shop/users/twin")
	c.push("Suspend")
	_, code, _ := strings.Cut(c.link("--app", "myapp", "--name", "maria"), "#code=")
	code, _ = url.QueryUnescape(code)
	c.do("signs in to another app", chromedp.Evaluate[chromedp.Void](`fetch('session', {
		method: 'POST', headers: {'Starling-Console': '1'}, body: JSON.stringify({code: `+quote(code)+`}),
	}).then(() => {})`, chromedp.EvalAwaitPromise))
	c.script("confirms, unless the page has noticed", `document.querySelector('dialog[open] form')?.requestSubmit()`)
	c.sees("Another tab has signed in")
	if got := c.call("myapp", "ModerationService/GetSuspensions", object{"users": []string{"twin"}}); len(got) > 0 {
		c.t.Errorf("the page of shop has suspended a user of myapp: %v", got)
	}
	c.follow(c.link("--app", "shop", "--name", "maria"))
	c.misses("Another tab has signed in")
	c.visit("apps/shop/rooms/support", "support")
}

// switchTo chooses a language and waits for the reload, during which scripts fail.
func (c console) switchTo(button, language string) {
	c.t.Helper()
	c.push(button)
	for end := time.Now().Add(within); time.Now().Before(end); {
		if now, _ := chromedp.Run(c.ctx, chromedp.Evaluate[string](`document.querySelector('.shell') ? document.documentElement.lang : ''`)); now == language {
			return
		}
	}
	c.t.Fatalf("the page has not switched to %s", language)
}

func (c console) endsSession() {
	c.cli("console", "revoke", "maria")
	c.script("refreshes, unless the page has noticed by itself", `[...document.querySelectorAll("button")].find((b) => (b.ariaLabel ?? b.textContent) === "Refresh")?.click()`)
	c.sees("Your session has ended")
	c.misses("support")

	c.follow(c.link("--name", "ops"))
	c.push("Sign out")
	c.sees("Sign in to the console")
	if response := c.try("", "AppService/ListApps", object{}); response["code"] != "unauthenticated" {
		c.t.Errorf("after signing out, the API answers %v", response)
	}
}
