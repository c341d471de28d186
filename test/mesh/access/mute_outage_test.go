package access_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A command that passed the check unread could be committed when the room is back.
func TestOutageLiftsNoMute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.Survive = geo.SurviveNone
		w.StartAll()
		defer w.StopAll()
		const name = "~fra/team" // the clients' node has no replica of it
		alice, bob := w.Dial("alice", 1), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, alice, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessMembers})
		simcluster.Say(t, bob, client.Message{Room: name, Kind: client.KindJoin})
		mute := &client.Detail{Subject: "bob", Until: time.Now().Add(time.Hour)}
		simcluster.Say(t, alice, client.Message{Room: name, Kind: client.KindMute, Detail: mute})

		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1")})
		time.AfterFunc(time.Minute, w.Net.Heal)
		rt := w.Nodes["iad-1"].Node.Parts.Router // a client would hide the error by retrying
		for _, c := range []room.Command{
			{Kind: room.Invite, Detail: &room.Detail{Subject: "cy"}}, {Kind: room.Leave, Content: "a last word"},
		} {
			c.ID, c.User, c.ClientMsgID = room.ID{App: "demo", Room: name}, "bob", c.Kind.String()
			_, err := router.Await(t.Context(), func(done router.Done) { rt.Publish(c, rt.Generation(), done) })
			if e := wire.AsError(err); !e.Retryable || !strings.Contains(e.Message, "cannot check whether bob is muted") {
				t.Errorf("%v during the cut: %v", c.Kind, err)
			}
			time.Sleep(time.Second)
		}
		expectCode(t, bob, simcluster.Invitation(name, "di"), wire.CodeMuted)
	})
}
