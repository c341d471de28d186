package access_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func makeTeam(w *simcluster.World) {
	w.T.Helper()
	w.ConsoleOperate("apps.set", "team", "demo", "team_domain=chat.example.com")
	time.Sleep(3 * time.Second)
}

func privateGroup(id string) client.Message {
	return client.Message{Room: id, Kind: client.KindCreate, Access: client.AccessGroup}
}

func expectNameTaken(t *testing.T, c *client.Client, m client.Message) {
	t.Helper()
	expectReason(t, c, m, wire.ReasonNameTaken)
}

// pipeline sends messages without waiting for acks, and returns the error code of each.
func pipeline(t *testing.T, c *client.Client, all ...client.Message) string {
	codes := make([]string, len(all))
	var acks sync.WaitGroup
	for i, m := range all {
		acks.Add(1)
		c.Send(t.Context(), m, func(_ client.Ack, err error) {
			codes[i] = wire.Code(err)
			acks.Done()
		})
	}
	acks.Wait()
	return fmt.Sprintf("%q", codes)
}

func TestChannelNamesAreUniqueInATeam(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		simcluster.Say(t, w.bob, publicChannel("OPS")) // only a team has the rule
		makeTeam(w.World)
		simcluster.Say(t, w.bob, setting("ops", "title", "Ops")) // a duplicate keeps its name

		for _, name := range []string{"general", "GENERAL", "#general ", "ｇｅｎｅｒａｌ", "gén\u200beral", "general!"} {
			expectNameTaken(t, w.bob, setting("ops", "title", name))
		}
		expectNameTaken(t, w.bob, publicChannel("General"))
		expectNameTaken(t, w.cy, client.Message{Room: "General", Content: "a send creates an open room"})
		expectAnswer(t, w.ann, wire.CodeConflict, "team.channels.set ops title general")
		simcluster.ExpectCode(t, w.bob, "the same ID", publicChannel("general"), wire.CodeExists)
		simcluster.ExpectCode(t, w.cy, "a member's rename", setting("ops", "title", "general"), wire.CodeForbidden)

		// A private room can have any name, until it is published.
		simcluster.Say(t, w.bob, setting("board", "title", "general"))
		simcluster.Say(t, w.bob, setting("board", "needs.read", "outsider"))
		expectNameTaken(t, w.bob, setting("board", "needs.join", "outsider"))
		simcluster.Say(t, w.bob, setting("board", "title", "Q3 plans"))
		simcluster.Say(t, w.bob, setting("board", "needs.join", "outsider"))
		expectNameTaken(t, w.bob, publicChannel("q3-plans"))

		// A rename frees a name, and a channel cannot return to its ID once that is another's name.
		rename := setting("ops", "title", "board")
		rename.ID = "rename"
		seq := simcluster.Say(t, w.bob, rename)
		expectNameTaken(t, w.bob, setting("board", "title", ""))
		simcluster.Say(t, w.bob, setting("ops", "title", "lunch"))
		simcluster.Say(t, w.bob, setting("board", "title", ""))
		if again := simcluster.Say(t, w.bob, rename); again != seq {
			t.Errorf("the retry of a committed rename has seq %d, want %d", again, seq)
		}

		// An archived channel keeps its name, and a deleted one frees it.
		simcluster.Say(t, w.bob, archiving("ops"))
		expectNameTaken(t, w.bob, setting("board", "title", "lunch"))
		simcluster.Say(t, w.bob, client.Message{Room: "ops", Kind: client.KindDelete})
		simcluster.Say(t, w.bob, setting("board", "title", "lunch"))

		imported := publicChannel("Lunch")
		imported.ActAs, imported.Detail = "bob", &client.Detail{Sent: time.Now().Add(-time.Hour)}
		server := w.AsServer()
		defer server.Close()
		simcluster.Say(t, server, imported)
	})
}

func TestChannelNamesOfPipelinedCommands(t *testing.T) {
	inTeam(t, func(t *testing.T, w team) {
		makeTeam(w.World)
		title := func(id string) client.Message { return setting(id, "title", "general") }
		open := func(id, what string) client.Message { return setting(id, "needs."+what, "outsider") }
		for want, all := range map[string][]client.Message{
			`["" "conflict"]`:       {publicChannel("a"), title("a")},
			`["" "" ""]`:            {privateGroup("b"), title("b"), {Room: "b", Content: "hi"}},
			`["" "" "" "conflict"]`: {privateGroup("c"), title("c"), open("c", "read"), open("c", "join")},
			`["" "" "conflict"]`:    {open("board", "read"), open("board", "join"), title("board")},
			`["exists" "conflict"]`: {privateGroup("ops"), title("ops")},
			`["" ""]`:               {{Room: "d", Content: "one"}, {Room: "d", Content: "two"}},
		} {
			if got := pipeline(t, w.bob, all...); got != want {
				t.Errorf("%s: got %s, want %s", all[0].Room, got, want)
			}
		}
	})
}

func TestChannelNameGoesToOneOfRacingNodes(t *testing.T) {
	inConsole(t, []string{"fra", "iad", "sin"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		makeTeam(w)
		var users []*client.Client
		for i := range 3 {
			users = append(users, w.DialForTest(fmt.Sprint("user-", i), i))
			simcluster.Say(t, users[i], publicChannel(fmt.Sprint("own-", i)))
		}
		for round := range 3 {
			name := fmt.Sprint("lunch-", round)
			attempts := []client.Message{setting("own-0", "title", name), setting("own-1", "title", name), publicChannel(name)}
			var race sync.WaitGroup
			errs := make([]error, len(users))
			for i, c := range users {
				race.Go(func() { _, errs[i] = c.Publish(t.Context(), attempts[i]) })
			}
			race.Wait()
			winners := 0
			for _, err := range errs {
				if err == nil {
					winners++
				} else if wire.AsError(err).Reason != wire.ReasonNameTaken {
					t.Errorf("%s: %v", name, err)
				}
			}
			if winners != 1 {
				t.Errorf("%d channels have got the name %s", winners, name)
			}
		}
	})
}

func TestChannelNamesAfterMoveAndRestore(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		ann := w.Dial("ann", 0)
		for _, id := range []string{"ops", "twin", "Twin", "mine"} {
			simcluster.Say(t, ann, publicChannel(id))
		}
		makeTeam(w)
		simcluster.Say(t, ann, setting("ops", "title", "alerts"))
		w.MoveDemoRoom("ops", "iad")
		expectNameTaken(t, ann, setting("mine", "title", "alerts"))

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		saved := w.MustBackUp(archive)
		simcluster.CloseAll(ann)
		w.RepeatSetup()
		w.MustRestore(archive, saved, backup.RestoreOptions{})
		makeTeam(w)
		ann = w.DialForTest("ann", 0)
		expectNameTaken(t, ann, setting("mine", "title", "alerts"))
		simcluster.Say(t, ann, setting("mine", "title", "ops"))
		for _, id := range []string{"twin", "Twin"} {
			simcluster.Say(t, ann, client.Message{Room: id, Content: "still here"})
		}
	})
}

func TestChannelNamesAndACutUplink(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		makeTeam(w.World)
		kai, pia := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"})
		simcluster.Say(t, kai, publicChannel("ops"))
		simcluster.Say(t, pia, publicChannel("plant/deck"))
		simcluster.Say(t, pia, setting("plant/deck", "title", "deck"))
		expectNameTaken(t, pia, setting("plant/deck", "title", "ops"))
		time.Sleep(10 * time.Second)
		w.CutSite("plant")
		time.Sleep(30 * time.Second)

		start := time.Now()
		expectReason(t, pia, publicChannel("lunch"), wire.ReasonNameUnchecked)
		simcluster.Say(t, pia, publicChannel("plant/pumps"))
		expectNameTaken(t, pia, setting("plant/pumps", "title", "deck"))
		simcluster.Say(t, pia, setting("plant/pumps", "title", "valves"))
		simcluster.Say(t, pia, privateGroup("plant/crew"))
		simcluster.Say(t, pia, setting("plant/crew", "title", "ops"))
		simcluster.Say(t, pia, client.Message{Room: "plant/deck", Content: "still working"})
		if took := time.Since(start); took > 3*time.Second {
			t.Errorf("the site's answers took %v", took)
		}
		simcluster.Say(t, kai, publicChannel("lunch"))
		expectNameTaken(t, kai, publicChannel("deck"))

		w.Net.Heal()
		time.Sleep(time.Minute)
		expectNameTaken(t, pia, setting("plant/deck", "title", "lunch"))
		expectNameTaken(t, kai, publicChannel("valves"))
		simcluster.Say(t, pia, publicChannel("plant/lunch"))
	})
}

func TestChannelNamesAtALimitedSite(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) {
		makeTeam(w.World)
		defer w.ExpectNoRefusals()
		simcluster.Say(t, w.Kai, publicChannel("ops"))
		simcluster.Say(t, w.Pia, publicChannel("plant/deck"))
		expectNameTaken(t, w.Pia, setting("plant/deck", "title", "ops"))
		simcluster.Say(t, w.Pia, setting("plant/deck", "title", "deck"))
		simcluster.Say(t, w.Pia, publicChannel("lunch"))
		time.Sleep(10 * time.Second)
		expectNameTaken(t, w.Kai, publicChannel("deck"))
	})
}
