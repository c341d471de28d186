package privacy_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/bot/llm"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/feature/bot/toolset"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

// atLevels2And3 runs a test on one node with fast scans, held at feature level 2 and at level 3.
func atLevels2And3(t *testing.T, prepare func(*simcluster.StateWorld), test func(t *testing.T, w *simcluster.StateWorld, level int)) {
	t.Parallel()
	for _, level := range []int{2, 3} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.PrepareStateWorld(t, "fra")
				w.MaxFeatureLevel = level
				scanEvery15s(w)
				prepare(w)
				w.StartAll()
				defer w.Close()
				test(t, w, level)
			})
		})
	}
}

// An erasure reaches a deleted room that waits for a webhook, which still gets the other events.
// Below level 3 the erasure reports the room.
func TestErasureReachesDeletedRoom(t *testing.T) {
	atLevels2And3(t, func(*simcluster.StateWorld) {}, func(t *testing.T, w *simcluster.StateWorld, level int) {
		w.Call("SetHook", `{"hook":{"name":"late","kind":"HOOK_KIND_WEBHOOK","url":"https://backend.test/late"}}`)
		w.Call("CreateRoom", `{"room":"team","access":"ACCESS_GROUP","actAs":"mira","members":["odo"],"settings":{"title":"$user.title"}}`)
		w.Call("SetMemberMetadata", `{"room":"team","user":"mira","metadata":{"k":"$user.member"}}`)
		w.Call("ReactToMessage", `{"room":"team","actAs":"mira","seq":%s,"reaction":"$user.reaction"}`, w.Call("SendMessage", `{"room":"team","actAs":"odo","content":"from odo"}`)["seq"])
		w.Call("EditMessage", `{"room":"team","actAs":"mira","seq":%s,"content":"$user.edit"}`, w.Call("SendMessage", `{"room":"team","actAs":"mira","content":"$user.text"}`)["seq"])
		w.Call("DeleteRoom", `{"room":"team"}`)

		report, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "mira")
		ok(t, err)
		if where := w.Found("zquser"); len(where) > 0 != (level == 2) || slices.Equal(report.Leaving, []string{"team"}) != (level == 2) || report.Active {
			t.Errorf("the report is %+v, and mira's content is in %q", report, where)
		}
		if level == 2 {
			return
		}
		verifiedBackup(w, backup.Open(blob.Folder(t.TempDir()), nil))
		w.Web.HandleFunc("backend.test/late", func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&w.Hooked, r.Body) })
		time.Sleep(time.Minute)
		if got := w.Hooked.Take(); !strings.Contains(got, "from odo") || !strings.Contains(got, "im.starling.delete") || strings.Contains(got, "zquser") {
			t.Errorf("the webhook got %s", got)
		}
	})
}

func verifiedBackup(w *simcluster.StateWorld, a *backup.Archive) *backup.Manifest {
	w.T.Helper()
	m, err := a.Create(w.T.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
	ok(w.T, err)
	if damage, err := a.Verify(w.T.Context(), m, nil); err != nil || len(damage) > 0 {
		w.T.Errorf("verify finds %v, %v", damage, err)
	}
	return m
}

// The history that a bot of 0.2.0 stored in its answer is removed: at level 3 by itself, and before
// that by an erasure. The room still verifies, and a restore does not bring the copy back for long.
func TestStoredHistoryIsRemoved(t *testing.T) {
	encryptAtLevel3 := func(w *simcluster.StateWorld) {
		if w.MaxFeatureLevel == 3 {
			w.ContentKeys = map[string]string{"fra-1": w.Path("fra-1.keys")}
			w.Give(seal.NewKey("demo", time.Now()))
		}
	}
	atLevels2And3(t, encryptAtLevel3, func(t *testing.T, w *simcluster.StateWorld, level int) {
		const data = `{"tools":[{"id":"c1","name":"chat_read_history","arguments":"{}","status":"done","result":"{\"messages\":[{\"content\":\"copied text [truncated]"},` +
			`{"id":"c2","name":"weather","arguments":"{}","status":"done","result":"sunny"}]}`
		expect := func(when string, copied bool) {
			t.Helper()
			got, _ := w.Try("ListMessages", `{"room":"team"}`)
			if strings.Contains(got, "copied text") != copied || !strings.Contains(got, "sunny") || !strings.Contains(got, `"content":"the answer"`) {
				t.Errorf("%s, the room has %s", when, got)
			}
		}
		w.PutBot(admin.Bot{Name: "clerk"})
		w.Call("EndStream", `{"room":"team","seq":%s,"content":"the answer","reasoning":"hm","data":%q}`, w.Call("OpenStream", `{"room":"team"}`)["seq"], data)
		expect("at first", true)
		old := backup.Open(blob.Folder(t.TempDir()), nil)
		withCopy := verifiedBackup(w, old)
		if level == 2 {
			time.Sleep(20 * time.Second)
			expect("while a rollback is possible", true)
			_, err := erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "mira")
			ok(t, err)
			expect("after an erasure", false)
			if where := w.Found("copied text"); len(where) > 0 {
				t.Errorf("the copy is in %q", where)
			}
			w.Call("EndStream", `{"room":"team","seq":%s,"content":"another","data":%q}`, w.Call("OpenStream", `{"room":"team"}`)["seq"], data)
			w.StopAll()
			w.MaxFeatureLevel = 0
			w.StartAll()
		} else {
			w.Replace()
			time.Sleep(35 * time.Second) // the node has searched its empty group
			_, err := old.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, withCopy, backup.RestoreOptions{})
			ok(t, err)
		}
		time.Sleep(20 * time.Second)
		expect("after an upgrade or a restore", false)
		if where := w.Found("the answer"); level == 3 && len(where) > 0 {
			t.Errorf("the answer is no longer encrypted in %q", where)
		}
		verifiedBackup(w, backup.Open(blob.Folder(t.TempDir()), nil))
	})
}

// The history is not stored with an answer, so the next attempt reads it again.
func TestBotReadsHistoryAgainAfterRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewBotWorld(t, "fra")
		defer w.Close()
		w.PutBot(admin.Bot{Name: "helper", Tools: []admin.BotTool{{Name: "chat", Type: admin.BotToolMCP, URL: toolset.RoomURL}}})
		alice := w.User("alice", 0)
		w.Post(alice, client.Message{Room: "lobby", Content: "lunch is at noon"})
		w.Model.Enqueue(llmtest.Reply{ToolCalls: []llm.ToolCall{{ID: "c1", Name: "chat_read_history"}}}, llmtest.Reply{End: llmtest.Stall})
		seq := w.Post(alice, client.Message{Room: "lobby", Content: "@helper what did I miss?"})
		time.Sleep(time.Second)
		w.Kill("fra-1", 100)
		w.StartAll()
		answer := w.AwaitReply(alice, "lobby", seq, simcluster.HasEnded)
		if info := answer.StreamInfo(); info.Attempt != 1 || !strings.Contains(answer.Content, "lunch is at noon") || strings.Contains(info.BotData().Tools[0].Result, "lunch") {
			t.Errorf("the answer is %q with %+v", answer.Content, info)
		}
	})
}

// A site that was offline during an erasure does not commit the user's pending sends. An erasure
// also reports a room that it cannot change because its import is unfinished.
func TestErasureCoversPendingSendsAndImports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "iad")
		w.Survive = geo.SurviveNone
		w.Before = func(n *simcluster.NodeSetup) { n.Config.Apps[0].Homes = []string{"fra"} }
		w.StartAll()
		defer w.StopAll()
		mira, odo := w.Dial("mira", 2), w.Dial("odo", 2)
		defer simcluster.CloseAll(mira, odo)
		simcluster.Say(t, odo, client.Message{Room: "lobby", Content: "first"})
		w.Net.Cut([]string{w.Host("iad-1")}, []string{w.Host("fra-1"), w.Host("fra-2")})
		time.Sleep(20 * time.Second)
		simcluster.Say(t, mira, client.Message{Room: "lobby", Content: "from mira", Level: client.LevelAccepted})
		simcluster.Say(t, odo, client.Message{Room: "lobby", Content: "from odo", Level: client.LevelAccepted})
		if report, _ := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "mira"); report.Noted == 0 { // the site's own group is unreachable
			t.Fatalf("the erasure is not recorded: %+v", report)
		}
		time.Sleep(5 * time.Second)
		simcluster.Say(t, mira, client.Message{Room: "lobby", Content: "from mira, unaware", Level: client.LevelAccepted})
		simcluster.CloseAll(mira)
		w.Net.Heal()
		time.Sleep(30 * time.Second)
		if events := w.Events(odo, "lobby"); len(events) != 2 || events[1].Content != "from odo" {
			t.Errorf("the room has %+v", events)
		}

		w.InterruptedRestore("fra-1", "attic")
		if report, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "carol"); err == nil || !slices.Equal(report.Moving, []string{"attic"}) {
			t.Errorf("erasing a user of a half-restored room: %+v, %v", report, err)
		}
	})
}

// Only level 3 lets a user's forward have a subject, and a user can never choose it.
func TestForwardKeepsSubject(t *testing.T) {
	atLevels2And3(t, func(*simcluster.StateWorld) {}, func(t *testing.T, w *simcluster.StateWorld, level int) {
		w.Call("EndStream", `{"room":"team","seq":%s,"content":"an answer"}`, w.Call("OpenStream", `{"room":"team","subject":"mira"}`)["seq"])
		mira, odo := w.User("mira", 0), w.User("odo", 0)
		again := client.Forwarding("shed", simcluster.Say(t, mira, client.Forwarding("team", 1, "shed")), "yard")
		if got := simcluster.SentAs(t, odo, again).Detail.Subject; got != map[int]string{3: "mira"}[level] {
			t.Errorf("the second copy has the subject %q", got)
		}
		again.Detail.Subject = "ben"
		simcluster.ExpectCode(t, odo, "a chosen subject", again, wire.CodeForbidden)
		again.Detail.Forward.User = "ben"
		simcluster.ExpectCode(t, odo, "a chosen subject and author", again, wire.CodeForbidden)
	})
}

// Nothing orders a purge after a plain deletion, so the weekly one must, on every replica.
func TestDeletedTextLeavesDisksWithinAWeek(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Before = func(n *simcluster.NodeSetup) { n.ScanSpeedup = 40 }
		w.StartAll()
		defer w.StopAll()
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		bob, dm := w.Dial("bob", 0), client.DirectRoom("alice", "bob")
		seq := simcluster.Say(t, bob, client.Message{Room: dm, Content: secret})
		time.Sleep(10 * time.Second)
		simcluster.Say(t, bob, simcluster.Recalling(dm, seq))
		simcluster.CloseAll(bob)
		for i, days := range []time.Duration{5, 2} {
			w.SkipTime(days * 24 * time.Hour)
			time.Sleep(25 * time.Second)
			if where := w.Found(secret); len(where) > 0 != (i == 0) {
				t.Errorf("after %d more days, the text is in %q", days, where)
			}
		}
	})
}
