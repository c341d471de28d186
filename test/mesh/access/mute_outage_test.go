package access_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// The room is out of reach while the node checks the mute, and back when the node would send the invitation.
func TestOutageLiftsNoMute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad")
		w.StartAll()
		defer w.StopAll()
		const name = "~fra/team" // the clients' node has no replica of it
		alice, bob := w.Dial("alice", 1), w.Dial("bob", 1)
		defer simcluster.CloseAll(alice, bob)
		simcluster.Say(t, alice, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessMembers})
		simcluster.Say(t, bob, client.Message{Room: name, Kind: client.KindJoin})
		mute := &client.Detail{Subject: "bob", Until: time.Now().Add(time.Hour)}
		simcluster.Say(t, alice, client.Message{Room: name, Kind: client.KindMute, Detail: mute})
		for i, cut := range []time.Duration{3100 * time.Millisecond, 4 * time.Second, 5 * time.Second} {
			w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1")})
			time.AfterFunc(cut, w.Net.Heal)
			expectCode(t, bob, simcluster.Invitation(name, fmt.Sprint("friend", i)), wire.CodeMuted)
			time.Sleep(20 * time.Second)
		}
	})
}
