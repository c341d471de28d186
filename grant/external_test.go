package grant

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/room"
)

// refusedToExternals are the actions of users that were reviewed, and that an external user must not have.
var refusedToExternals = actionSet(
	// These list rooms that the user was not given.
	`Query:channels Query:rooms Query:rooms.involving Query:rooms.missing`,
	// These change rooms, or who is in them. After leaving, the user could not find the channel again.
	`Create Publish:leave Publish:pin Publish:invite Publish:kick Publish:ban Publish:mute Publish:appoint
	Publish:set Publish:delete`,
	// These act with rights that are not the user's.
	`Query:functions.call Query:bots.approve Query:rooms.webhooks Query:rooms.webhooks.create Query:rooms.webhooks.delete`,
	// These are for administrators.
	`Query:team.users Query:team.suspend Query:team.channels.set Query:team.channels.role Query:team.channels.delete
	Query:team.invitations Query:team.admins.add Query:team.admins.remove Query:team.external Query:team.external.set`,
)

// TestExternalUserLearnsNothing in test/mesh/access calls the operations.
func TestEachActionIsClassifiedForExternalUsers(t *testing.T) {
	for _, a := range Actions() {
		if rules[a].may[user] > nowhere && externalActions[a] == refusedToExternals[a] {
			t.Errorf("%s must be in either externalActions (external.go) or refusedToExternals (this file)", a)
		}
	}
	for _, set := range []map[Action]bool{externalActions, refusedToExternals} {
		for a := range set {
			if rules[a].may[user] == nowhere {
				t.Errorf("%s is classified, but no user has it", a)
			}
		}
	}
}

func TestExternalUserReachesOnlyTheirRooms(t *testing.T) {
	vendor := Subject{App: "demo", User: "vendor", External: ChannelsOf([]string{"web*", "site", "launch"})}
	own := []string{"site", "launch", "web*", room.InboxID("vendor"), room.DirectID("ann", "vendor")}
	others := []string{
		"general", "sit", "site2", "website", "launch\nsite", room.InboxID("ann"), room.DirectID("ann", "bob"),
	}
	for _, a := range Actions() {
		for _, name := range slices.Concat(own, others) {
			err := Authorize(vendor, a, room.ID{App: "demo", Room: name})
			if want := externalActions[a] && slices.Contains(own, name); (err == nil) != want {
				t.Errorf("%s in %q: got %v, want allowed = %v", a, name, err, want)
			}
		}
	}
	vendor.External = ChannelsOf(nil)
	if Authorize(vendor, "History", room.ID{App: "demo", Room: "site"}) == nil {
		t.Error("an external user without channels reads a room")
	}
}
