package messaging_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// createHidingGroup creates the group team, with the history visibility joined.
func createHidingGroup(t *testing.T, owner *client.Client) {
	_, err := owner.Create(t.Context(), "team", client.AccessGroup)
	ok(t, err)
	_, err = owner.Room("team").SetHistoryVisibility(t.Context(), client.HistoryJoined)
	ok(t, err)
}

func inviteToTeam(t *testing.T, member, user *client.Client) (joined uint64) {
	simcluster.Say(t, member, client.Message{Room: "team", Kind: client.KindInvite, Detail: &client.Detail{Subject: user.User()}})
	return simcluster.Say(t, user, client.Message{Room: "team", Kind: client.KindJoin})
}

// A new member who knows the ID of an earlier file cannot open it, until a member shares it again.
func TestFloorHidesFiles(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		time.Sleep(15 * time.Second) // until the feature level has risen
		createHidingGroup(t, alice)
		old, _ := w.SendLabeled(alice, "team", "old")
		w.SendLabeled(alice, "team", "common")
		inviteToTeam(t, alice, bob)

		naming := simcluster.Say(t, bob, old.Message("team"))
		simcluster.Say(t, bob, old.Message("lobby"))
		simcluster.Say(t, bob, client.Message{Room: "yard", Detail: &client.Detail{Forward: &client.Forward{Room: "team", Seq: naming}}})
		var upload struct{ URL string }
		answer, err := bob.Query(t.Context(), "upload.begin", "team", "old", fmt.Sprint(old.Size), old.ID, "")
		ok(t, err)
		ok(t, json.Unmarshal(answer, &upload))
		b := w.Backend(w.Key, simcluster.Server, 0)
		defer b.HTTP.CloseIdleConnections()
		head, err := http.NewRequestWithContext(t.Context(), http.MethodHead, b.URL+upload.URL, nil)
		ok(t, err)
		head.Header.Set("Tus-Resumable", "1.0.0")
		response, err := b.HTTP.Do(head)
		ok(t, err)
		if _ = response.Body.Close(); response.Header.Get("Upload-Offset") != "0" {
			t.Errorf("an upload of the same ID starts with %v", response.Header)
		}
		for _, name := range []string{"team", "lobby", "yard"} {
			w.ExpectNoFile(bob, name, old.ID, wire.CodeNotFound, "has no file")
		}

		fresh, _ := w.SendLabeled(alice, "team", "fresh")
		w.ExpectFile(bob, "team", fresh)
		own, _ := w.SendLabeled(bob, "team", "common")
		w.ExpectFile(bob, "team", own)
		old.Name = "shared"
		simcluster.Say(t, alice, old.Message("team"))
		var got bytes.Buffer
		if info, err := bob.Download(t.Context(), "team", old.ID, &got, nil); err != nil || info.Name != "shared" || !bytes.Equal(got.Bytes(), simcluster.Labeled("old")) {
			t.Errorf("the file that was shared again: %+v, %v", info, err)
		}
	})
}

func TestFloorHidesTargets(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		time.Sleep(15 * time.Second)
		ctx, bot := t.Context(), w.Dial("bot", 0)
		defer bot.Close()
		createHidingGroup(t, alice)
		inviteToTeam(t, alice, bot)
		old := simcluster.Say(t, alice, client.Message{Room: "team", Content: simcluster.Confided})
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindPin, Detail: &client.Detail{Target: old}})
		stream, err := alice.OpenStream(ctx, client.Message{Room: "team"})
		ok(t, err)
		_, _ = stream.WriteString(simcluster.Confided)
		floor := inviteToTeam(t, alice, bob)

		subscription, err := bob.FollowFromHead(ctx, "team")
		ok(t, err)
		for update, err := range subscription.ReadStream(ctx, stream.Seq()) {
			if update.Text != "" {
				t.Fatalf("the earlier stream gives %+v, %v", update, err)
			}
		}
		errs := map[string]error{}
		_, errs["cancel"] = bob.CancelStream(ctx, "team", stream.Seq())
		_, errs["forward"] = bob.Publish(ctx, client.Message{Room: "lobby", Detail: &client.Detail{Forward: &client.Forward{Room: "team", Seq: old}}})
		_, errs["report"] = bob.Query(ctx, "reports.add", "team", fmt.Sprint(old), "spam", "")
		for what, err := range errs {
			if wire.Code(err) != wire.CodeNotFound {
				t.Errorf("%s: %v, want not_found", what, err)
			}
		}
		ok(t, stream.End(ctx, client.StreamEnd{}))
		if shown, err := bob.Query(ctx, "rooms.show", "team"); strings.Contains(string(shown), "pinned") || !strings.Contains(string(shown), fmt.Sprint(`"floor_seq":`, floor)) {
			t.Errorf("rooms.show: %s, %v", shown, err)
		}
		if page, err := bob.Messages(ctx, "team", client.Range{Newest: true}); err != nil || page.Cut != floor || page.First != floor+1 {
			t.Errorf("paging does not end at the floor %d: %+v, %v", floor, page, err)
		}

		defer w.RunChatAI("bot", simcluster.QuoteContext)()
		simcluster.Say(t, bob, client.Message{Room: "team", Content: "hi", Detail: &client.Detail{Mentions: []string{"bot"}}})
		simcluster.WantAnswers(t, bob, "team", 5*time.Second, "bot done: [{user bob: hi}]")
	})
}

// Replicas need no key to enforce the rule, and it outlasts the admin who set it.
func TestFloorWithEncryptionAndErasure(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		defer w.StopAll()
		alice, bob, carol := w.Dial("alice", 0), w.Dial("bob", 0), w.Dial("carol", 0)
		defer simcluster.CloseAll(alice, bob, carol)
		time.Sleep(15 * time.Second)
		createHidingGroup(t, alice)
		inviteToTeam(t, alice, bob)
		_, err := erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "alice")
		ok(t, err)
		sayInTurn(t, bob, "team", "word before")
		inviteToTeam(t, bob, carol)
		sayInTurn(t, bob, "team", "word after")
		expectSearch(t, bob, "word", "word after, word before")
		expectSearch(t, carol, "word", "word after")
	})
}

func TestFloorNeedsLevel3(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra")
		defer w.Close()
		w.Survive, w.MaxFeatureLevel = geo.SurviveNone, 2
		w.StartAll()
		w.Call("CreateRoom", `{"room":"team","access":"ACCESS_GROUP","actAs":"mira"}`)
		for _, c := range [][3]string{
			{"SetSetting", `{"room":"team","name":"history_visibility","value":"joined"}`, "level 3"},
			{"AddMember", `{"room":"team","user":"odo","historyVisibility":"joined"}`, "level 3"},
			{"SetSetting", `{"room":"team","name":"history_visibility","value":"none"}`, "must be all or joined"},
			{"AddMember", `{"room":"team","user":"odo","historyVisibility":"none"}`, "must be all or joined"},
		} {
			if response, _ := w.Try(c[0], c[1]); !strings.Contains(response, c[2]) {
				t.Errorf("%s %s: %s, want %q", c[0], c[1], response, c[2])
			}
		}
		w.Call("AddMember", `{"room":"team","user":"odo"}`)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.User("mira", 0).Room("team").SetHistoryVisibility(ctx, client.HistoryJoined); err == nil || ctx.Err() != nil {
			t.Errorf("the SDK is not refused at once: %v", err)
		}
	})
}
