package access_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// sponsors has a device create an invitation. It also asks for an existing user ID, which must be ignored.
func sponsors(d simcluster.SignInDesk, want, action string, by simcluster.SignedDevice, name string) (made struct{ User, Code string }) {
	d.T.Helper()
	body := d.Posts(want, "/v1/sign-in/"+action, fmt.Sprintf(`{"secret":%q,"name":%q,"user":"boss"}`, by.Secret, name))
	ok(d.T, json.Unmarshal([]byte(body), &made))
	return made
}

func TestLinkForOwnDevice(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(_ *testing.T, w *simcluster.HomesWorld) {
		d := w.SignInDesk(simcluster.ViaBox)
		laptop := d.Redeems(d.Invitation(simcluster.InviteeID, "plant"))
		w.AwaitHome(simcluster.InviteeID, "plant")
		w.ConsoleOperate("apps.set", "1", "demo", "user_invites=yes")
		time.Sleep(5 * time.Second)
		w.AwaitHome(sponsors(d, "200", "invite", laptop, "Bo").User, "plant")
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		link, late := sponsors(d, "200.*"+simcluster.InviteeID, "link", laptop, ""), sponsors(d, "200", "link", laptop, "")
		d.Asks("401", "link", laptop.Token)
		d.Asks("401", "link", link.Code)
		phone := d.Redeems(link.Code)
		d.Asks("401.*already been used", "redeem", link.Code)
		time.Sleep(11 * time.Minute)
		d.Asks("401.*expired", "redeem", late.Code)
		d.Asks("204", "end", laptop.Secret)
		sponsors(d, "401", "link", laptop, "")
		d.ExpectSignedIn(phone)
		for range 20 {
			sponsors(d, "200", "link", phone, "")
		}
		sponsors(d, "429", "link", phone, "")
		sponsors(d, "429", "invite", phone, "Bo")
	})
}

func TestSingleSignOnCreatesNoLink(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "uid"})
		w.SignInDesk(0).Asks("403.*single sign-on", "link", w.login(0, "1", oidcClaims{"uid": "ana"}).Secret)
	})
}

func TestInviteColleague(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d := w.SignInDesk(0)
		ann := d.Redeems(d.Invitation("ann", ""))
		sponsors(d, "403", "invite", ann, "Bo")
		w.ConsoleOperate("apps.set", "1", "demo", "user_invites=yes", "user_invitations=3")
		w.PutHook("2", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"darn"}})
		for _, name := range []string{" ", "a\nb", "darn", strings.Repeat("a", 257)} {
			sponsors(d, "400", "invite", ann, name)
		}
		const newUser = `200 \{"user":"[0-9a-f-]{36}"`
		bo, cy, di := sponsors(d, newUser, "invite", ann, "boss"), sponsors(d, newUser, "invite", ann, "Cy"), sponsors(d, newUser, "invite", ann, "Di")
		sponsors(d, "409.*too_many", "invite", ann, "Ed")
		d.Calls(`200.*"name":"boss"`, d.Redeems(bo.Code).Token, "GetProfile", `{"user":"`+bo.User+`"}`)
		d.Calls(`200.*"ann".*`+bo.User, "", "ListAuditEntries", `{}`)

		users := fmt.Sprintf(`{"users":[%q,%q,"boss"]}`, bo.User, cy.User)
		d.Calls(`200.*"devices":1, ?"lastUsed[^{]*\{"user":"[^"]*", ?"invitedUntil.*\{"user":"boss"\}`, "", "GetSignInStates", users)
		d.Calls("403", ann.Token, "GetSignInStates", users)
		d.Calls(`200 [^v]*$`, "", "GetSignInStates", `{"users":[`+strings.Repeat(`"boss",`, 99)+`"boss"]}`) // none is unavailable

		simcluster.EraseUser(t, simcluster.Operating{World: w}, cy.User)
		d.Asks("401", "redeem", cy.Code)
		d.ExpectNoRecords(cy.User)
		w.ConsoleOperate("apps.set", "3", "demo", "user_invites=no")
		d.Asks("401", "redeem", di.Code)
	})
}
