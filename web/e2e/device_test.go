package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// The settings of one device, and what the page says where they cannot work.
func TestDeviceSettings(t *testing.T) {
	t.Parallel()
	c := startChat(t)
	c.cli("push", "setup", "webpush", "--subject", "mailto:ops@example.com", "--app", "myapp")
	c.cli("push", "disable", "webpush", "--app", "myapp")
	root := c.send(jose, teamRoom, "lunch?")
	reply := c.send(ming, teamRoom, "at noon", object{"thread": root})
	c.send(ming, direct(zoe, ming), "still unread")
	chat := c.url + "/chat/myapp/"

	// A link to a reply waits while the user signs in from a mail, which opens another tab.
	p := browseWithoutPush(t, c.node, fmt.Sprintf("%s?room=%s&seq=%d&thread=%d", chat, teamRoom, reply, root))
	p.resize(1360, 800, 1)
	p.sees("You are signed out")
	mail := newTab(t, p.ctx, "mail", c.invite(zoe))
	mail.click("Accept invitation")
	p.isAt("at noon")
	mail.goTo("about:blank")
	p.goTo(chat + "?room=" + teamRoom + "&seq=-1&thread=x")
	p.shows(".starling-log", "lunch?")
	p.without(".invite")

	explainNotifications(p)
	renewDeviceCode(c, p)
	refuseColleague(c, p)
	chooseLanguage(c, p)
}

func explainNotifications(p *tab) {
	p.click("No, thanks")
	p.reload()
	p.sees("still unread")
	p.settings()
	p.without(".offer")
	for _, browser := range []struct{ script, reason string }{
		{`window.Notification = {permission: 'default', requestPermission() {}}`, "allow them when your browser asks"},
		{`Notification.permission = 'denied'`, "blocked in the settings of your browser"},
		{`delete window.Notification`, "This browser cannot show notifications"},
		{`navigator.standalone = false`, "Add to Home Screen"},
		{`Object.defineProperty(window, 'isSecureContext', {value: false})`, "only for HTTPS"},
	} {
		p.do("changes the browser", js(browser.script))
		p.clickOn("[name=notifications]:not(:indeterminate, :checked)")
		p.shows("#notification-hint", browser.reason)
	}
	p.reload()
	p.settings()
	p.clickOn("[name=sound]")
	p.clickOn("[name=notifications]")
	p.sees("has not set up push")
	p.reload()
	p.settings()
	p.waitFor("[name=notifications]:checked")
	p.waitFor("[name=sound]:not(:checked)")
}

func renewDeviceCode(c *chatApp, p *tab) {
	p.click("Add a device")
	first := p.scan()
	p.check("add-device")
	_, code, _ := strings.Cut(first, "#")
	c.call("SignInService/EndSignIn", object{"user": zoe.id, "id": strings.Split(code, ".")[3]})
	p.click("Show a new code")
	if p.scan() == first {
		p.t.Error("the new code is the revoked one")
	}
	p.dismiss()
}

func refuseColleague(c *chatApp, p *tab) {
	admin := console{tab: browse(p.t, "console", strings.TrimSpace(c.cli("console", "--app", "myapp"))), cluster: c.node}
	admin.sees("Usage and cost")
	admin.visit("apps/myapp/settings")
	admin.fill("Default channels", "general, random")
	admin.clickOn(admin.field("Let users invite colleagues"))
	admin.push("Save")
	admin.await("myapp", "AppService/GetApp", object{"app": "myapp"}, `r.settings.userInvites && r.settings.userSearch === 'auto' && /^general, ?random$/.test(r.settings.defaultRooms)`)
	p.reload()
	p.click("Invite a colleague")
	p.fill("Your colleague’s name", "Dana")
	c.cli("apps", "set", "myapp", "--user-invites=false")
	p.click("Create invitation")
	p.shows("dialog [role=alert]", "You may not invite people")
	p.dismiss()
}

// chooseLanguage also checks that the language, which loads on demand, works offline.
func chooseLanguage(c *chatApp, p *tab) {
	choose := func(language string) {
		p.settings()
		p.script("chooses a language", `{
			const field = document.querySelector('[name=language]')
			field.value = `+quote(language)+`
			field.dispatchEvent(new Event('change'))
		}`)
	}
	p.type_("a draft")
	choose("zh")
	p.waitFor("html[lang=zh] .starling-self")
	p.hasDraft("a draft")
	p.until("has stored the language", `async () => (await (await caches.open((await caches.keys()).find((name) => name.startsWith('starling-page')))).keys()).some(({url}) => url.includes('chinese'))`)
	c.node.stop()
	p.reload()
	p.settings()
	p.sees("此设备")
	p.capture("settings-chinese.png")
	p.dismiss()
	choose("")
	p.sees("You are offline")
}
