package access_test

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func importAddress(w *simcluster.World, user, address, wantSkipped string) {
	w.T.Helper()
	args := admin.ImportAddressArgs{App: "demo", User: user, Address: address}
	skipped := simcluster.OperateFirst(w, admin.ImportAddress, args)
	if !strings.Contains(skipped, wantSkipped) || wantSkipped == "" && skipped != "" {
		w.T.Errorf("importing %s for %s: skipped %q, want %q", address, user, skipped, wantSkipped)
	}
}

func TestImportedAddressLeadsToItsAccount(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		ann := newInviter(w, "ann", 0)
		importAddress(w, "bob", "old@x.org", "")
		importAddress(w, "bob", "Bob@x.org", "") // a later export
		if got := ann.invites("imported", someoneAt("bob@x.org")).User; got != "bob" {
			t.Errorf("without a relay, the address has made the second person %s", got)
		}
		ann.invites("imported", renewing("bob"))
		expectInvitation(w, "bob", "none")

		w.SetUpEmail("demo")
		expectInvitation(w, "bob", "none renewable")
		if got := ann.invites("mailed", someoneAt("bob@x.org")).User; got != "bob" {
			t.Errorf("the address has made the second person %s", got)
		}
		expectVerified(w, "bob", "")
		importAddress(w, "bob", "bob@x.org", "")
		importAddress(w, "bob", "other@x.org", "has another invitation")
		expectInvitation(w, "bob", "invited renewable")
		ann.Redeems(mailedInvitation(w, "bob@x.org"))
		expectVerified(w, "bob", "bob@x.org")
		if ann.invites("mailed", someoneAt("old@x.org")).User == "bob" {
			t.Error("the replaced address still leads to bob")
		}
	})
}

func TestImportedAddressOpensNoAccountInUse(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		importAddress(w, "ann", "stranger@x.org", "has signed in before")
		importAddress(w, "bob", "bob@x.org", "")
		importAddress(w, "twin", "bob@x.org", "belongs to the user")
		link := ann.Invitation("bob", "")
		expectInvitation(w, "bob", "invited renewable")
		ann.Redeems(link)
		ann.invites("exists", someoneAt("bob@x.org"))
		expectVerified(w, "bob", "")
		expectAnswer(t, annAt(w, 0), wire.CodeForbidden, "signins.address.import demo cy ann@x.org")
		if mails := w.Mail.Mails(); len(mails) > 0 {
			t.Errorf("the relay got %+v", mails)
		}

		importAddress(w, "cy", "cy@x.org", "")
		expectMailing(w, "cy", "cy@x.org", true, "") // as import --invite does next
		importAddress(w, "di", "di@x.org", "")
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "di")
		if ann.invites("mailed", someoneAt("di@x.org")).User == "di" {
			t.Error("the address leads to the erased user")
		}
	})
}

func TestImportedAddressNeedsItsFeatureLevel(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease07), func(t *testing.T, w *simcluster.World) {
		args := admin.ImportAddressArgs{App: "demo", User: "bob", Address: "bob@x.org"}
		_, err := simcluster.OperateOn(w, "fra-1", admin.ImportAddress, args)
		if err == nil || !strings.Contains(err.Error(), "level 8") {
			t.Errorf("at level 7: %v", err)
		}
	})
}

func TestAdministratorChoosesTheColumns(t *testing.T) {
	withMailingAdmin(t, func(_ *testing.T, _ *simcluster.World, ann inviter) {
		const text = `"text":"Name,Boss,Own\nBo,mo@x.org,bo@x.org"`
		ann.posts(`200 .*"name":"Bo"\}.*"taken":\{"name":1\},"needs_email":true`, "read-list", text)
		ann.posts(`200 .*"name":"Bo","email":"bo@x.org"`, "read-list", text+`,"columns":{"name":1,"email":3}`)
	})
}
