package access_test

import (
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func TestAdministrationFollowsAMovedChannel(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		addAdmin(w, "ann")
		ann, bob := w.DialForTest("ann", 0), w.DialForTest("bob", 0)
		simcluster.Say(t, bob, client.Message{Room: "ops", Kind: client.KindCreate, Access: client.AccessMembers})
		simcluster.Say(t, ann, client.Message{Room: "ops", Kind: client.KindJoin})

		w.MoveDemoRoom("ops", "iad")
		expectAnswer(t, ann, "", "team.channels.set ops topic moved")
		if got, want := expectAnswer(t, ann, "", "team.suspend bob"), `{"appointed":[{"room":"ops","user":"ann"}]}`; got != want {
			t.Errorf("the handover is %s, want %s", got, want)
		}
		expectRoom(w, "ops", "topic=moved ann:owner bob:owner")

		w.MoveDemoRoom("ops", "fra")
		expectAnswer(t, ann, "", "team.channels.delete ops")
		expectAnswer(t, ann, wire.CodeNotFound, "team.channels.set ops topic gone")
	})
}
