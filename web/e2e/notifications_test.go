package e2e

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/backgroundservice"
	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/serviceworker"
	"github.com/chromedp/chromedp"
)

// A user turns notifications on and leaves. The node's pushes reach a local push service, and the
// chat's service worker shows them.
func TestNotifications(t *testing.T) {
	t.Parallel()
	c := startChat(t, "--hook-networks", "127.0.0.0/8")
	links := []string{c.link(zoe, teamRoom), c.link(sam, teamRoom)}
	chat, _, _ := strings.Cut(links[0], "?")
	service := startPushService(t)
	p := openWithPush(t, c.node, service.pushManager(), links[0])

	p.toggleNotifications(true)
	vapidKey := p.valueOf(`'[' + localStorage.vapidKey + ']'`)
	p.goTo(chat + "licenses.txt")
	deliver := p.pushDeliverer(chat)
	send := func(from person, text string) string {
		c.send(from, direct(zoe, from), text)
		got := service.next(text)
		key, _ := base64.RawURLEncoding.DecodeString(got.vapidKey)
		if signed := strings.ReplaceAll(fmt.Sprint(key), " ", ","); signed != vapidKey {
			t.Errorf("the browser subscribed with the key %s, and the node signed with %s", vapidKey, signed)
		}
		deliver(got.payload, true)
		return got.payload
	}
	first := send(jose, "first of José")
	p.showsNotifications("José García: first of José")
	fromMing := send(ming, "<b>first</b> of Ming")
	send(jose, "second of José")
	p.showsNotifications("José García: second of José", "王小明: <b>first</b> of Ming")

	// The worker handles pushes in order, so the last one shows that it has seen the others.
	deliver(first, true)
	deliver(withFields(t, first, map[string]any{"user": sam.id, "tag": "another"}), false)
	deliver(withFields(t, fromMing, map[string]any{"body": "repeated"}), true)
	p.showsNotifications("José García: second of José", "王小明: repeated")

	// A click opens such a link in a new tab, which has no token of its own.
	p.script("opens the room", `sessionStorage.clear()`)
	p.goTo(chat + "?room=" + url.QueryEscape(direct(zoe, jose)))
	p.sees("second of José")
	p.showsNotifications("王小明: repeated")

	p.toggleNotifications(false)
	p.showsNotifications()
	if devices := c.cli("push", "devices", zoe.id, "--json", "--app", "myapp"); strings.Contains(devices, "webpush") {
		t.Errorf("the browser is still registered: %s", devices)
	}

	p.toggleNotifications(true)
	p.goTo(chat + "licenses.txt")
	deliver(fromMing, true)
	p.showsNotifications("王小明: <b>first</b> of Ming")
	p.goTo(links[1])
	p.showsNotifications()
	p.until("forgets Zoë Müller", `() => !localStorage.vapidKey && !localStorage['token:' + location.pathname]`)
}

// openWithPush signs in with permission to show notifications. It uses the default profile of a
// new browser, because a separate context is an incognito window, which has no push.
// The script pushManager stands in for the browser's push service.
func openWithPush(t *testing.T, n *productionNode, pushManager, link string) *tab {
	t.Helper()
	ctx, err := startChromium(t.Context(), n.trusting, chromedp.Flag("disable-features", "BackForwardCache,NativeNotifications,SystemNotifications"))
	if err != nil {
		t.Fatal(err)
	}
	p := &tab{t, zoe.name, ctx}
	p.do("signs in", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.CallBrowser(ctx, browser.SetPermission, browser.SetPermissionParams{
			Permission: &browser.PermissionDescriptor{Name: "notifications"}, Setting: browser.PermissionSettingGranted,
		})
		if err == nil {
			_, err = chromedp.Call(ctx, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: pushManager})
		}
		if err == nil { // the chat marks messages as read only while it has the focus
			_, err = chromedp.Call(ctx, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
		}
		return err
	}), chromedp.Navigate(link))
	return p
}

// toggleNotifications opens the settings, clicks the checkbox, and waits for the new state.
func (p *tab) toggleNotifications(on bool) {
	p.t.Helper()
	const box = `document.querySelector('[name=notifications]')`
	const hasState = `(on) => ` + box + `?.checked === on && !` + box + `.indeterminate && !!localStorage['token:' + location.pathname] === on`
	p.until("opens the settings", `() => !!document.querySelector('dialog[open]') || document.querySelector('button[title="Profile and settings"]')?.click()`)
	p.until("sees the setting", hasState, !on)
	p.script("changes the setting", box+`.click()`)
	p.until("sees the new setting", hasState, on)
	if on {
		p.sees("You are notified even when the chat is closed")
	}
}

// pushDeliverer returns a function that hands a payload to the service worker with this scope.
// If displays is set, it waits for the browser's log of that: Chromium can lose a notification
// that a page lists while it is being displayed.
func (p *tab) pushDeliverer(scope string) func(payload string, displays bool) {
	p.t.Helper()
	var id serviceworker.RegistrationID
	p.do("finds the service worker", chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		const log = backgroundservice.ServiceNameNotifications
		if _, err := chromedp.Call(ctx, backgroundservice.SetRecording, backgroundservice.SetRecordingParams{ShouldRecord: true, Service: log}); err != nil {
			return err
		}
		if _, err := chromedp.Call(ctx, backgroundservice.StartObserving, backgroundservice.StartObservingParams{Service: log}); err != nil {
			return err
		}
		updates := chromedp.Events(ctx, serviceworker.WorkerRegistrationUpdated)
		if _, err := chromedp.Call(ctx, serviceworker.Enable, cdp.Empty{}); err != nil {
			return err
		}
		for update, err := range updates {
			if err != nil {
				return err
			}
			for _, r := range update.Registrations {
				if r.ScopeURL == scope {
					id = r.RegistrationID
					return nil
				}
			}
		}
		return ctx.Err()
	}))
	origin := p.valueOf(`location.origin`)
	return func(payload string, displays bool) {
		p.t.Helper()
		p.do("receives "+payload, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
			logged := chromedp.Events(ctx, backgroundservice.BackgroundServiceEventReceived)
			_, err := chromedp.Call(ctx, serviceworker.DeliverPushMessage, serviceworker.DeliverPushMessageParams{Origin: origin, RegistrationID: id, Data: payload})
			if err != nil || !displays {
				return err
			}
			for entry, err := range logged {
				if err != nil || entry.BackgroundServiceEvent.EventName == "Notification displayed" {
					return err
				}
			}
			return ctx.Err()
		}))
	}
}

// showsNotifications waits until the browser shows exactly these, as sorted "title: body".
func (p *tab) showsNotifications(want ...string) {
	p.t.Helper()
	p.until(fmt.Sprintf("shows the notifications %q", want), `async (want) => {
		const shown = await (await navigator.serviceWorker.getRegistration()).getNotifications()
		return shown.map((n) => n.title + ': ' + n.body).sort().join('\n') === want
	}`, strings.Join(want, "\n"))
}

// valueOf returns the value of a script's expression.
func (p *tab) valueOf(expression string) string {
	p.t.Helper()
	return evaluate[string](p, expression)
}

// withFields returns a JSON object with some fields replaced.
func withFields(t *testing.T, object string, fields map[string]any) string {
	t.Helper()
	all := map[string]any{}
	if err := json.Unmarshal([]byte(object), &all); err != nil {
		t.Fatal(err)
	}
	maps.Copy(all, fields)
	changed, _ := json.Marshal(all) // it came from JSON
	return string(changed)
}
