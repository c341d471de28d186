package access_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func TestRepeatedInvitationOpensNoFormerAccount(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		const request = `"name":"Wei","nonce":"1"`
		ann := newInviter(w, "ann", 0)
		erased := ann.invites("link", request).User
		simcluster.EraseUser(t, simcluster.Operating{World: w}, erased)
		if ann.invites("link", request).User == erased {
			t.Error("the request has returned a link for an erased user")
		}
		earlier := ann.invites("link", `"name":"Bo","nonce":"2"`).User
		time.Sleep(time.Hour)
		if ann.invites("link", `"name":"Bo","nonce":"2"`).User == earlier {
			t.Error("a nonce still works after an hour")
		}

		// A record of another epoch is what a recovery with data loss leaves.
		ann.invites("link", renewing(earlier))
		router, stored := w.First().Parts.Router, map[string]any{}
		records, err := router.Records(t.Context(), "demo", earlier, room.RecordInvitation, "1", true)
		ok(t, err)
		ok(t, json.Unmarshal([]byte(records[0].Content), &stored))
		stored["epoch"] = 99
		value, _ := json.Marshal(stored) // it was JSON
		_, err = router.SendWait(t.Context(), room.PutRecord("demo", earlier, room.RecordInvitation, "1", string(value)))
		ok(t, err)
		ann.invites("not_renewable", renewing(earlier))
	})
}

func TestInvitationOfAFormerSponsorIsListedAsCanceled(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		for address, end := range map[string]func(inviter){
			"bo@x.org": func(di inviter) { di.Asks("204", "end", di.device.Secret) },
			"cy@x.org": func(inviter) { removeAdmin(w, "di") },
		} {
			di := newInviter(w, "di", 0)
			user := di.invites("mailed", someoneAt(address)).User
			expectInvitation(w, user, "invited renewable")
			end(di)
			expectInvitation(w, user, "expired renewable")
			ann.invites("mailed", renewing(user))
			ann.Redeems(mailedInvitation(w, address))
		}
	})
}

func TestInvitedAddressPassesToASuccessor(t *testing.T) {
	withMailingAdmin(t, func(t *testing.T, w *simcluster.World, ann inviter) {
		bo := ann.invites("mailed", someoneAt("office@x.org")).User
		addsAddress(ann.SignInDesk, ann.Redeems(mailedInvitation(w, "office@x.org")), "bo@x.org")
		ann.invites("exists", someoneAt("bo@x.org"))
		if ann.invites("mailed", someoneAt("office@x.org")).User == bo {
			t.Error("the successor was invited into the account of the predecessor")
		}
	})
}
