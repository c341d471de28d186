package access_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// backend connects as the app's backend.
func (w team) backend() *client.Client {
	w.ActAs = "*"
	defer func() { w.ActAs = "" }()
	return w.DialForTest("server", 0)
}

func TestMutedAndExternalMembersSucceedNoOwner(t *testing.T) {
	byBob := func(m client.Message) func(team, string) {
		return func(w team, name string) { m.Room = name; simcluster.Say(w.T, w.bob, m) }
	}
	byBackend := func(kind client.Kind) func(team, string) {
		return func(w team, name string) { simcluster.Say(w.T, w.backend(), removing(kind, name, "bob")) }
	}
	stepDown := client.Message{Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleAdmin}}
	for name, c := range map[string]struct {
		end  func(w team, room string)
		kept string // the former owner's role
	}{
		"leave":     {byBob(client.Message{Kind: client.KindLeave}), ""},
		"queued":    {byBob(client.Message{Kind: client.KindLeave, Level: client.LevelAccepted}), ""},
		"step down": {byBob(stepDown), "bob:admin "},
		"kick":      {byBackend(client.KindKick), ""},
		"ban":       {byBackend(client.KindBan), "bob:banned "},
		"erasure":   {func(w team, _ string) { w.erase("bob") }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inTeam(t, func(t *testing.T, w team) {
				vendor := w.DialForTest("vendor", 0)
				w.create("ticket", client.AccessGroup, w.cy, vendor, w.DialForTest("di", 0))
				w.create("deal", client.AccessGroup, w.cy, vendor)
				setExternal(w.World, "vendor", giving("ticket", "deal"))
				w.mute("ticket", "cy", time.Hour)
				w.mute("deal", "cy", time.Hour)
				c.end(w, "ticket")
				c.end(w, "deal")
				time.Sleep(3 * time.Minute) // the leader checks changed rooms
				expectRoom(w.World, "ticket", c.kept+"cy:member di:owner vendor:member")
				expectRoom(w.World, "deal", c.kept+"cy:member vendor:member")
			})
		})
	}
}

// A node of release 0.7.0 could not apply a command that names a successor.
func TestNamedSuccessorNeedsLevel8(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease07), func(t *testing.T, world *simcluster.World) {
		w := team{World: world, bob: world.DialForTest("bob", 0), cy: world.DialForTest("cy", 0)}
		w.create("ticket", client.AccessGroup, w.cy, w.DialForTest("di", 0))
		w.mute("ticket", "cy", time.Hour)
		simcluster.Say(t, w.bob, client.Message{Room: "ticket", Kind: client.KindLeave})
		expectRoom(world, "ticket", "cy:owner di:member")
	})
}
