package e2e

import (
	"fmt"
	"strings"

	"github.com/chromedp/chromedp"
)

func (c console) configuresApp() {
	c.visit("apps/shop/settings")
	c.fill("Seconds to edit a message", "900", "Seconds to retain messages", "86400")
	c.until("allows calls", `() => { const box = [...document.querySelectorAll("label")].find((l) => l.innerText.includes("video calls"))?.control; box?.click(); return !!box }`)
	c.push("Save")
	c.sees("Shorten the retention of shop?")
	c.submit("Save")
	c.inspect("settings")

	c.visit("apps/shop/quotas")
	for _, quota := range []string{"Stored events", "Concurrent connections"} {
		c.push("Edit: " + quota)
		c.fill(quota, "5000")
		c.submit("Save")
	}
	c.inspect("quotas")
	app := c.call("", "AppService/GetApp", object{"app": "shop"})
	settings, quota := app["settings"].(object), app["quota"].(object)
	if settings["editS"] != 900.0 || settings["calls"] != true || settings["keepS"] != 86400.0 || quota["stored"] != "5000" || quota["connections"] != "5000" {
		c.t.Errorf("the app is %v", app)
	}

	c.visit("apps/shop/identity", "No identity providers")
	c.push("Add provider")
	keys := strings.Replace(c.backend, "http:", "https:", 1) + "/keys"
	c.fill("Issuer", "https://login.example.com", "Key set URL", keys, "Audiences", "shop-web\nshop-ios")
	c.submit("Save")
	c.sees("shop-ios, shop-web")
	c.inspect("identity")
}

func (c console) moderates() {
	spammer, spam := markup("mallory"), markup("Cheap watches")+` <img src=x>`
	c.visit("apps/shop/rooms", "No rooms yet")
	c.push("Create room")
	c.fill("Room ID", "support", "Title", markup("Support"), "Owner", "alice", "Type", "2")
	c.submit("Create")
	c.call("shop", "RoomService/AddMembers", object{"room": "support", "users": []string{"bob", spammer}})
	seq := c.call("shop", "MessageService/SendMessage", object{"room": "support", "actAs": spammer, "content": spam})["seq"]
	id := c.call("shop", "MessageService/ReportMessage", object{"room": "support", "seq": seq, "actAs": "bob", "reason": markup("spam"), "note": markup("again")})["reportId"]
	report := fmt.Sprint("#", id)

	// More rooms than a table shows at first, and one whose ID needs escaping in an address.
	odd := markup("a/b #100%")
	c.call("shop", "RoomService/CreateRoom", object{"room": odd, "access": "ACCESS_OPEN"})
	c.do("creates rooms", chromedp.Evaluate[chromedp.Void](`Promise.all(Array.from({length: 50}, (_, i) =>
		`+callScript+`('shop', 'RoomService/CreateRoom', {room: 'order-' + (100 + i), access: 'ACCESS_OPEN'}))).then(() => {})`, chromedp.EvalAwaitPromise))
	c.push("Refresh")
	c.sees("50 of 52")
	c.push("Show more")
	c.sees("52 of 52")
	c.do("filters", chromedp.SendKeys("[type=search]", "U"))
	c.sees("2 of 52")
	c.inspect("rooms")
	c.do("opens the odd room", chromedp.Click("tbody a"))
	c.sees("Open to all users")
	c.sees(odd)

	c.visit("apps/shop/rooms/support", markup("Support"), spammer)
	c.inspect("room")
	c.push("Messages")
	c.sees(spam)
	c.inspect("messages")

	c.visit("apps/shop/reports", spam, spammer, markup("spam"), markup("again"))
	c.inspect("reports")
	c.push("Delete message: " + report)
	c.submit("Delete message")
	c.push("Ban sender: " + report)
	c.sees("Ban " + spammer + " from " + markup("Support") + "?")
	c.submit("Ban")
	c.push("Close report: " + report)
	c.fill("Outcome", "Removed as spam")
	c.submit("Close report")
	c.sees("No open reports")
	c.push("All")
	c.sees("Removed as spam\nconsole:ops")
	c.visit("apps/shop/rooms/support", "Banned")
	c.push("Messages")
	c.sees("Deleted or expired")
}

func (c console) managesWebhooks() {
	c.visit("apps/shop/webhooks", "No webhooks")
	for _, name := range []string{"hook", "broken"} {
		c.push("Add webhook")
		c.fill("Name", name, "URL", c.backend+"/"+name, "Events", "message, edit")
		c.push("Save")
		if secret := c.secret(); !strings.HasPrefix(secret, "whsec_") {
			c.t.Errorf("got the secret %q", secret)
		}
		c.submit("Close")
		c.sees(c.backend + "/" + name)
	}
	c.call("shop", "MessageService/SendMessage", object{"room": "support", "actAs": "bob", "content": "Where is my order?"})

	c.push("Add webhook")
	c.fill("Name", "hook", "URL", c.backend+"/other")
	c.push("Save")
	c.sees("“hook” exists already")
	c.submit("Cancel")
	c.push("Test: hook")
	c.push("Send")
	c.sees("The webhook accepted the event")
	c.submit("Close")
	c.push("Test: broken")
	c.push("Send")
	c.sees("failed:")
	c.submit("Cancel")
	c.push("Replay: hook")
	c.fill("Since", "2020-01-01T00:00", "Room", "support")
	c.push("Replay")
	c.sees("Rooms queued for replay: 1")
	c.submit("Close")
	c.push("Add pre-send hook")
	c.fill("Name", "check", "URL", c.backend+"/hook")
	c.push("Save")
	c.secret()
	c.submit("Close")
	c.push("Delete: check")
	c.submit("Delete")
	c.sees("Failing")
	c.inspect("webhooks")
}

func (c console) upload(label, name, content string) {
	c.t.Helper()
	c.do("chooses "+name, chromedp.SetUploadFiles(c.field(label), []string{writeFile(c.t, name, content)}))
}

func (c console) managesBots() {
	c.visit("apps/shop/knowledge", "No knowledge bases")
	c.push("Add documents")
	c.fill("Knowledge base", "help")
	c.upload("Files", "binary.md", "\xff\x00\x80")
	c.push("Add")
	c.sees("binary.md is not a text file")
	c.upload("Files", "refunds.md", "# Refunds\n\nRefunds take five days.")
	c.submit("Add")
	c.sees("help")
	c.inspect("knowledge")
	c.visit("apps/shop/knowledge/help", "refunds.md")
	c.do("searches", chromedp.SendKeys("[aria-label=Question]", "refunds\r"))
	c.sees("take five days")
	c.inspect("documents")

	// Editing must keep the settings that the dialog does not show.
	c.call("", "BotService/SetBot", object{"app": "shop", "bot": object{"name": "helper", "url": c.backend + "/v1", "model": "small", "key": "k", "maxHops": 2}})
	c.visit("apps/shop/bots", "helper")
	c.push("Edit: helper")
	c.fill("Model", "large", "Knowledge bases", "help")
	c.submit("Save")
	if bot := c.call("", "BotService/GetBot", object{"app": "shop", "name": "helper"}); bot["model"] != "large" || bot["maxHops"] != 2.0 || bot["hasKey"] != true {
		c.t.Errorf("the edited bot is %v", bot)
	}
	c.inspect("bots")
	c.push("Test: helper")
	c.push("Send")
	c.sees(markup("Hello"))
	c.submit("Close")
}

func (c console) managesFunctions() {
	deploy := func(body string) {
		source := "export function onMessage(message, ctx) { " + body + " }"
		c.await("", "FunctionService/DeployFunction", object{"app": "shop", "name": "greeter", "source": source}, `r.function`)
	}
	deploy(`ctx.log('saw ' + message.content)`)
	deploy(`throw new Error(` + quote(markup("no luck")) + `)`)
	c.call("shop", "MessageService/SendMessage", object{"room": "support", "actAs": "bob", "content": markup("Hi")})
	c.visit("apps/shop/functions", "greeter", "onMessage")
	c.inspect("functions")

	c.await("", "FunctionService/ListFunctionFailures", object{"app": "shop"}, `r.failures`)
	c.visit("apps/shop/functions/greeter")
	c.push("Versions")
	c.push("Roll back: 1")
	c.submit("Roll back")
	c.push("Failed events")
	c.sees(markup("no luck"))
	c.inspect("failures")
	c.push("Replay all")
	c.push("Replay")
	c.sees("Replayed: 1. Failed again: 0.")
	c.submit("Close")
	c.sees("No failed events")
	c.push("Logs")
	c.sees("saw " + markup("Hi"))
	c.inspect("logs")
}

func (c console) pricesUsage() {
	c.visit("apps/shop/usage", "Load a price file to see")
	c.push("Load a price file")
	c.upload("Price file", "prices.yaml", "currency: EUR\nmesages: 1 per million\n")
	c.push("Load prices")
	c.sees(`unknown key "mesages"`)
	c.upload("Price file", "prices.yaml", "currency: EUR\ndecimals: 2\nmessages: 2 per 1\negress: 0 per GB\n")
	c.submit("Load prices")
	c.until("sees a total of twice the messages", `async () => {
		// If a UTC month has ended during the test, the messages can all be in that month.
		const now = new Date()
		const lastDay = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth(), 0))
		const previous = await `+callScript+`('', 'AppService/GetUsage', {app: 'shop', since: lastDay, until: lastDay})
		if (previous.messages) document.querySelector('[aria-label=Month] button:nth-last-child(2)').click()

		const messages = Number([...document.querySelectorAll('tr')].find((row) => row.cells[0].innerText === 'messages')?.cells[1].innerText)
		return messages > 0 && document.querySelector('.total b').innerText === (2 * messages).toFixed(2) + ' EUR'
	}`)
	c.inspect("usage")
}
