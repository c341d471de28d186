package e2e

import (
	"strings"
	"testing"
)

// A moderator handles a reported picture in a thread, and needs no ID for that.
func TestConsoleModerator(t *testing.T) {
	t.Parallel()
	app := startChat(t)
	chat := app.open(jose, teamRoom)
	chat.attach(picture(t))
	chat.say("look")
	link := strings.TrimSpace(app.cli("console", "--app", "myapp", "--name", "Mo", "--role", "moderator"))
	c := console{tab: browse(t, "console", link, app.node.trusting), cluster: app.node}
	c.resize(1280, 800, 1)
	c.sees("Mo\nModerator")
	c.watch()
	newest := object{"room": teamRoom, "pageSize": 1}
	c.await("myapp", "MessageService/ListMessages", newest, `r.messages?.[0].attachments`)
	files := app.call("MessageService/ListMessages", newest)["messages"].([]any)[0].(object)["attachments"]
	root := app.send(zoe, teamRoom, "Ideas for the poster?")
	reply := app.send(jose, teamRoom, "for @"+ming.id, object{"thread": root, "attachments": files})
	app.send(ming, teamRoom, "Please stop", object{"thread": root})
	app.call("MessageService/ReportMessage", object{"room": teamRoom, "seq": reply, "reason": "harassment", "actAs": ming.id})

	c.visit("apps/myapp/reports", teamTitle, jose.name, "for @"+ming.name)
	c.until("sees the picture", `() => document.querySelector('tbody img')?.naturalWidth > 0`)
	c.misses("Webhooks")
	c.inspectNames("reports")
	c.push("Show thread: #2")
	c.sees("Ideas for the poster?")
	c.sees("Please stop")
	c.inspectNames("thread")
	c.submit("Close")
	c.push("Suspend sender: #2")
	c.sees("Suspend " + tagged(jose) + "?")
	c.fill("Reason", markup("insults"))
	c.submit("Suspend")
	chat.until("is locked out", `() => !document.querySelector('.badge.connected')`)
	c.push("Delete message: #2")
	c.submit("Delete message")
	c.push("Show thread: #2")
	c.sees("Please stop")
	c.submit("Close")

	c.visit("apps/myapp/users", "Suspended")
	c.visit("apps/myapp/users/"+jose.id, "Suspended since")
	c.misses("Erase")
	c.inspect("moderator-user")
	c.push("Lift suspension")
	c.submit("Lift suspension")
	app.open(jose, teamRoom)
	for _, step := range [][2]string{{"suspend", ": suspended since"}, {"unsuspend", ": not suspended"}} {
		if out := app.cli("users", step[0], sam.id, "--app", "myapp"); !strings.Contains(out, step[1]) {
			t.Errorf("users %s printed %q", step[0], out)
		}
	}
	c.findsByName(app)
}

// The console and the command name a suspended owner's private room, and hand it over on request.
func TestConsoleHandsOverPrivateRooms(t *testing.T) {
	t.Parallel()
	app := startChat(t)
	app.group("Book Club", zoe, ming)
	link := strings.TrimSpace(app.cli("console", "--app", "myapp", "--name", "Ana"))
	c := console{tab: browse(t, "console", link, app.node.trusting), cluster: app.node}
	c.resize(1280, 800, 1)
	c.sees("Ana\nApp administrator")
	c.visit("apps/myapp/users/"+zoe.id, "Book Club")
	c.misses("Hand over rooms")
	c.push("Suspend")
	c.shows("dialog", "Reason")
	c.push("Suspend")
	c.shows("dialog", "Book Club: No active owner")
	c.submit("Close")
	c.push("Hand over rooms")
	c.shows("dialog", "does not undo this")
	c.push("Hand over rooms")
	c.shows("dialog", "Book Club: Passed to "+ming.name)

	trip := app.group("Trip", jose, ming)
	suspend := []string{"users", "suspend", jose.id, "--app", "myapp", "--json"}
	if out := app.cli(suspend...); !strings.Contains(out, trip) || strings.Contains(out, ming.id) {
		t.Errorf("users suspend printed %s", out)
	}
	if out := app.cli(append(suspend, "--hand-over")...); !strings.Contains(out, ming.id) {
		t.Errorf("with --hand-over, it printed %s", out)
	}
}

func tagged(who person) string { return who.name + " (#" + who.id[32:] + ")" }

// inspectNames is inspect for a page that must show no UUID.
func (c console) inspectNames(name string) {
	c.t.Helper()
	c.until("sees no ID in "+name, `() => !/[0-9a-f]{8}-[0-9a-f]{4}-/.test(document.body.innerText)`)
	c.inspect("moderator-" + name)
}

func (c console) findsByName(app *chatApp) {
	other := app.group("Book Club", zoe)
	c.visit("apps/myapp/rooms", "Book Club")
	c.typeIn(".page-head input", "cafe\r")
	c.misses("Book Club")
	c.clickOn("tbody a")
	c.sees(tagged(otherSam))
	c.push("Ban: " + tagged(sam))
	c.sees("Ban " + tagged(sam) + " from")
	c.submit("Cancel")
	c.push("Mute: " + ming.name)
	c.submit("Mute")
	c.visit("apps/myapp/audit", "console:Mo", markup("insults"), "Lift suspension", "Mute", teamTitle)
	c.inspectNames("audit")

	c.follow(c.link("--app", "myapp", "--name", "Ana"))
	c.sees("Ana\nApp administrator")
	c.visit("apps/myapp/rooms/" + other)
	c.push("Add member")
	c.typeIn("dialog input", "garcia")
	c.shows("dialog option:checked", jose.name)
	c.submit("Add")
	c.sees(jose.name)
	c.push("Delete")
	c.fill("Type the name to confirm", "Book Club")
	c.push("Delete")
	c.sees("Type “Book Club (#" + other[32:] + ")”")
	c.submit("Cancel")

	c.follow(c.link("--name", "Vi", "--role", "read-only"))
	c.sees("Vi\nRead-only")
	c.offersNoChange("overview")
	c.offersNoChange("apps/myapp/rooms")
}

// offersNoChange visits all pages in the menu of a page. They must load, and have no button that changes something.
func (c console) offersNoChange(start string) {
	c.visit(start)
	for _, page := range evaluate[[]string](c.tab, `[...document.querySelectorAll('nav a')].map((a) => a.hash.slice(2))`) {
		c.visit(page)
		const unwanted = `[...document.querySelectorAll('main :is([role=alert], .danger, .primary:not(.one-line *, .ways *))')].map((e) => e.innerText)`
		if found := evaluate[[]string](c.tab, unwanted); len(found) > 0 {
			c.t.Errorf("a read-only session sees %q on the page %s", found, page)
		}
	}
}
