package e2e

import (
	"encoding/base64"
	"slices"

	"github.com/chromedp/chromedp"
)

// customer is a user ID that needs escaping in an address, and has more bytes than characters.
const customer = "crm/é#7"

// addCustomer creates the app desk, in which customer has rooms, a device that works and one that fails.
func (c console) addCustomer() {
	c.call("", "AppService/CreateApp", object{"app": "desk"})
	c.await("desk", "PushService/ConfigurePush", object{"webpush": object{"subject": "mailto:ops@example.com"}}, `r.enabled`)
	c.call("desk", "ProfileService/UpdateProfile", object{"user": customer, "name": "Mira " + markup("M")})
	service, encode := startPushService(c.t), base64.RawURLEncoding.EncodeToString
	for device, address := range map[string]string{"laptop": c.backend + "/hook", markup("phone"): c.backend + "/broken"} {
		c.call("desk", "PushService/RegisterPushDevice", object{
			"user": customer, "device": device, "provider": "webpush", "address": address,
			"p256dh": encode(service.key.PublicKey().Bytes()), "auth": encode(service.auth),
		})
	}
	for room, title := range map[string]string{"r1": "Returns", "r2": "Billing", "r3": "Orders"} {
		c.call("desk", "RoomService/CreateRoom", object{"room": room, "access": "ACCESS_GROUP", "actAs": "odo", "members": []string{customer}, "settings": object{"title": title}})
	}
	c.call("desk", "MessageService/SendMessage", object{"room": "dm/8/" + customer + "/odo", "actAs": "odo", "content": "It has shipped"})
	c.await("desk", "UserService/ListConversations", object{"user": customer}, `r.conversations?.length === 4 && r.conversations.filter((c) => c.title).length === 3`)
	c.await("desk", "NotificationService/ListPushResults", object{"user": customer}, `new Set(r.results?.map((r) => r.outcome)).size === 2`)
	c.await("desk", "ProfileService/ListUsers", object{"query": "mir"}, `r.users`)
}

func (c console) supportsUser() {
	c.addCustomer()
	c.visit("apps/desk/rooms", "Billing", "Mira")
	names := evaluate[[]string](c.tab, `[...document.querySelectorAll('tbody a')].map((a) => a.textContent)`)
	if want := []string{"Billing", "Mira " + markup("M") + ", odo", "Orders", "Returns"}; !slices.Equal(names, want) {
		c.t.Errorf("the rooms are %q, want %q", names, want)
	}

	c.visit("apps/desk/users", "Mira")
	c.do("searches by name", chromedp.SendKeys(".page-head input", "mir\r"))
	c.sees("Open the user with the ID “mir”")
	c.until("finds one user", `() => document.querySelectorAll('tbody a').length === 1`)
	c.do("opens the user", chromedp.Click("tbody a"))
	for _, text := range []string{"Billing", "Mira " + markup("M"), "All messages", "Accepted by the provider", "Temporary failure\nHTTP 500"} {
		c.sees(text)
	}
	c.push("Test: laptop")
	c.push("Send")
	c.until("sees the test's result", `() => document.querySelector('dialog').innerText.includes('Accepted by the provider')`)
	c.submit("Close")
	c.inspect("user")

	c.push("Ban")
	c.sees("from all their rooms?")
	c.push("Ban")
	c.sees("Banned from:")
	c.misses("failed:")
	c.submit("Close")
	for _, room := range []string{"r1", "r2", "r3"} {
		c.await("desk", "RoomService/ListMembers", object{"room": room}, `r.members?.[0].role === 'ROLE_BANNED'`)
	}

	c.push("Disconnect")
	c.sees("Disconnect Mira " + markup("M") + " (" + customer + ")?")
	c.until("disconnects, and tries again if a slow node asks for that", `() => {
		document.querySelector('dialog .primary')?.click()
		return !document.querySelector('dialog')
	}`)
	c.sees("No device is registered")

	c.push("Erase")
	c.fill("Type the name to confirm", "Mira "+markup("M"))
	c.push("Erase")
	c.sees("is not the name")
	c.fill("Type the name to confirm", "Mira "+markup("M")+" ("+customer+")")
	c.submit("Erase")
	c.sees("This user has no profile and no inbox")
	c.sees("No recent push results")
	c.misses("Mira")
}
