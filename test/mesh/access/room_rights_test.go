package access_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func expectCode(t *testing.T, c *client.Client, m client.Message, want string) {
	t.Helper()
	if _, err := c.Publish(t.Context(), m); wire.Code(err) != want {
		t.Errorf("%v of %s as %q in %s: got %v, want %q", m.Kind, c.User(), m.ActAs, m.Room, err, want)
	}
}

func as(user string, m client.Message) client.Message {
	m.ActAs = user
	return m
}

func TestActAsHasTheUsersRights(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		backend := w.backend()
		seq := simcluster.Say(t, w.bob, client.Message{Room: "board", Content: "minutes"})
		promotion := &client.Detail{Subject: "cy", Role: client.RoleOwner}
		deletion := client.Message{Room: "board", Kind: client.KindDelete}
		for _, m := range []client.Message{
			simcluster.Recalling("board", seq), setting("board", "title", "Mine"), deletion,
			removing(client.KindKick, "board", "bob"), removing(client.KindBan, "board", "bob"),
			{Room: "board", Kind: client.KindAppoint, Detail: promotion},
			{Room: "board", Kind: client.KindPin, Detail: &client.Detail{Target: seq}},
		} {
			expectCode(t, backend, as("cy", m), wire.CodeForbidden)
			expectCode(t, backend, as("eve", m), wire.CodeNotFound)
		}
		expectCode(t, backend, as("eve", simcluster.Invitation("board", "di")), wire.CodeNotFound)
		stream, err := w.bob.OpenStream(t.Context(), client.Message{Room: "board"})
		ok(t, err)
		cancel := fmt.Sprintf(`{"room":"board","seq":%d,"actAs":"eve"}`, stream.Seq())
		w.SignInDesk(0).Calls("40[34]", "", "CancelStream", cancel)
		ok(t, stream.End(t.Context(), client.StreamEnd{}))

		// No role lets a user do these.
		ok(t, setDemo(w.World, "reserved_rooms=board"))
		expectCode(t, backend, as("bob", setting("board", "hold", "case 7")), wire.CodeForbidden)
		expectCode(t, backend, as("bob", deletion), wire.CodeForbidden)
		desk := w.SignInDesk(0)
		desk.Calls("200", "", "CreateRoom", `{"room":"case","access":"ACCESS_GROUP","actAs":"bob","settings":{"hold":"c7"}}`)
		desk.Calls("200.*c7", "", "GetRoom", `{"room":"case"}`)

		expectCode(t, backend, as("bob", setting("board", "title", "Board")), "")
		expectCode(t, backend, as("di", client.Message{Room: "board", Kind: client.KindJoin}), "")
		w.SetSuspended("bob", true)
		expectCode(t, backend, as("bob", removing(client.KindKick, "board", "cy")), wire.CodeForbidden)
		expectCode(t, backend, simcluster.Recalling("board", seq), "")
		expectRoom(w.World, "board", "title=Board bob:owner cy:member di:member")
	})
}

// A person can have the ID that is also the sub of the backend's token.
func TestActAsOwnIDHasTheUsersRights(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		backend := w.backend()
		namesake := backend.User()
		seq := simcluster.Say(t, w.bob, client.Message{Room: "board", Content: "minutes"})
		forward := client.Forwarding("board", seq, "lobby")
		expectCode(t, backend, as(namesake, forward), wire.CodeNotFound)
		expectCode(t, backend, forward, "")

		expectCode(t, backend, as(namesake, client.Message{Room: "board", Kind: client.KindJoin}), "")
		promotion := &client.Detail{Subject: namesake, Role: client.RoleOwner}
		for _, m := range []client.Message{
			{Room: "board", Kind: client.KindAppoint, Detail: promotion}, {Room: "board", Kind: client.KindDelete},
			simcluster.Recalling("board", seq), setting("board", "hold", "case 7"),
		} {
			expectCode(t, backend, as(namesake, m), wire.CodeForbidden)
		}
		stream, err := w.bob.OpenStream(t.Context(), client.Message{Room: "board"})
		ok(t, err)
		if _, err := backend.CancelStreamAs(t.Context(), namesake, "board", stream.Seq()); err == nil {
			t.Error("a member has cancelled another's stream")
		}
		ok(t, stream.End(t.Context(), client.StreamEnd{}))

		hello := client.Message{Room: "board", Content: "hello"}
		expectCode(t, backend, as(namesake, hello), "")
		w.SetSuspended(namesake, true)
		expectCode(t, backend, as(namesake, hello), wire.CodeForbidden)
		expectCode(t, backend, hello, "")
		expectCode(t, backend, simcluster.Recalling("board", seq), "")
	})
}

func TestMisspelledSettingIsRefused(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		w.SignInDesk(0).Calls("400.*history_visibility", "", "CreateRoom",
			`{"room":"case","access":"ACCESS_GROUP","members":["cy"],"settings":{"historyVisibility":"joined"}}`)
		expectRoom(w.World, "case", wire.CodeNotFound)
		misspelled := setting("board", "historyVisibility", "joined")
		expectCode(t, w.bob, misspelled, wire.CodeBadRequest)

		misspelled.Detail.Sent = time.Now()
		expectCode(t, w.backend(), as("bob", misspelled), "")
		expectCode(t, w.bob, setting("board", "historyVisibility", ""), "")
	})
}
