package access_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func expectSignIn(w *simcluster.World, when string, claims edge.Claims, code string) {
	w.T.Helper()
	claims.Expires = time.Now().Add(time.Minute)
	token, err := edge.Mint(w.Key, claims)
	ok(w.T, err)
	if f := w.SignIn(token); f.GetError().GetCode() != code {
		w.T.Errorf("%s, %s gets %v, want the code %q", when, claims.User, f, code)
	}
}

func TestPersonCannotHaveBotsID(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		w.AskBot(alice, dm, "a secret")
		expectReserved := func(when string) {
			t.Helper()
			expectSignIn(w.World, when, edge.Claims{User: "helper"}, wire.CodeForbidden)
			expectSignIn(w.World, when, edge.Claims{User: "helper", Bot: true}, "")
			expectSignIn(w.World, when, edge.Claims{User: "helper", ActAs: "*"}, "")
			expectSignIn(w.World, when, edge.Claims{User: "outside-bot"}, "")
		}
		remove := func(release bool) error {
			_, err := admin.DeleteBot.Call(t.Context(), w.Operator(), admin.BotArgs{App: "demo", Name: "helper", Release: release})
			return err
		}
		expectReserved("while the bot exists")
		w.SignInDesk(0).Calls("400", "", "CreateInvitation", `{"user":"helper","origin":"https://chat.test"}`)
		ok(t, remove(false))
		expectReserved("after its deletion")
		w.PutBot(admin.Bot{Name: "helper"}) // although its program has been online
		ok(t, remove(false))
		if err := remove(false); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a second deletion: %v", err)
		}

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		ok(t, alice.Close())
		w.RepeatSetup()
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		expectReserved("after a restore")
		ok(t, remove(true))
		expectSignIn(w.World, "after the release", edge.Claims{User: "helper"}, "")
	})
}

func TestBotCannotHavePersonsID(t *testing.T) {
	simcluster.WithBot(t, admin.Bot{}, func(t *testing.T, w *simcluster.BotWorld, alice *client.Client, dm string) {
		put := func(name string, takeOver bool) error {
			b := admin.Bot{Name: name, URL: llmtest.URL, Model: llmtest.Model}
			_, err := admin.PutBot.Call(t.Context(), w.Operator(), admin.PutBotArgs{App: "demo", Bot: b, TakeOver: takeOver})
			return err
		}
		desk := w.SignInDesk(0)
		w.AskBot(alice, dm, "hello")
		desk.Invitation("invited", "")
		desk.Calls("200", "", "UpdateProfile", `{"user":"prepared","name":"Clerk"}`)
		desk.Calls("200", "", "CreateRoom", `{"room":"team","access":"ACCESS_GROUP","actAs":"alice","members":["prepared"]}`)
		time.Sleep(5 * time.Second)
		for name, code := range map[string]string{"alice": wire.CodeConflict, "invited": wire.CodeConflict, "prepared": ""} {
			if err := put(name, false); wire.Code(err) != code {
				t.Errorf("putting the bot %s: got %v, want the code %q", name, err, code)
			}
		}
		_, err := alice.History(t.Context(), dm, 0, 0)
		ok(t, err)
		invited := `"bot":{"name":"invited","url":"` + llmtest.URL + `","model":"m"}`
		desk.Calls("4.*take_over", "", "SetBot", `{"app":"demo",`+invited+`}`)
		desk.Calls("200", "", "SetBot", `{"app":"demo","takeOver":true,`+invited+`}`)
		ok(t, put("alice", true))
		time.Sleep(2 * time.Second)
		if _, err := alice.History(t.Context(), dm, 0, 0); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("the session of the replaced user reads with the result %v", err)
		}
	})
}
