package privacy_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func TestErasureReachesSavedLostMessages(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		for _, name := range []string{"ward", "held", "over"} {
			_, err := alice.Create(t.Context(), name, client.AccessGroup)
			ok(t, err)
		}
		hold := &client.Detail{Key: room.SettingHold}
		server := w.AsServer()
		simcluster.Say(t, server, client.Message{Room: "held", Kind: client.KindSet, Content: "case", Detail: hold})
		now := time.Now().UnixMilli()
		path := saveLost(w, []starling.Recovered{
			{Room: "ward", User: "mira", Content: "own", TS: now},
			{Room: "ward", User: "odo", Content: "forward", ForwardedFrom: "mira", TS: now},
			{Room: "ward", User: "bot", Content: "answer", Subject: "mira", TS: now},
			{Room: "inbox/mira", User: "odo", Content: "inbox", TS: now},
			{Room: room.ErasedRoom, User: "odo", Content: "record", Subject: "mira", TS: now},
			{Room: "ward", User: "odo", Content: "other", TS: now},
			{Room: "held", User: "mira", Content: "evidence", TS: now},
			{Room: "over", User: "odo", Content: "deleted", TS: now},
			{Room: "ward", User: "mira", Content: "successor", TS: now + time.Hour.Milliseconds()},
		})
		expect := func(when, want string) {
			t.Helper()
			if got := savedTexts(t, path); got != want {
				t.Errorf("%s, the file has %q, want %q", when, got, want)
			}
		}
		operator := simcluster.Operating{World: w}
		report, err := erase.User(t.Context(), operator, "demo", "mira")
		if err != nil || len(report.Waiting) > 0 {
			t.Fatalf("erasing: %+v, %v", report, err)
		}
		expect("once the purge is confirmed", "other evidence deleted successor")

		simcluster.Say(t, alice, client.Message{Room: "over", Kind: client.KindDelete})
		time.Sleep(15 * time.Minute)
		expect("after a room's deletion", "other evidence successor")

		simcluster.CloseAll(alice, bob, server)
		_, err = erase.App(t.Context(), operator, "demo", "even-held")
		ok(t, err)
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Errorf("the file has outlived its app: %v", err)
		}
	})
}

// saveLost writes the file that the node would after the return of a lost replica.
func saveLost(w *simcluster.World, events []starling.Recovered) (path string) {
	var text []byte
	for _, e := range events {
		e.App, e.MsgID = "demo", e.Content
		line, err := json.Marshal(e)
		ok(w.T, err)
		text = append(append(text, line...), '\n')
	}
	path = w.Path(filepath.Join("iad-1", starling.RecoveredFolder, "group-1-epoch-2.jsonl"))
	ok(w.T, os.MkdirAll(filepath.Dir(path), 0o700))
	ok(w.T, os.WriteFile(path, text, 0o600))
	return path
}

func savedTexts(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	ok(t, err)
	var texts []string
	for line := range strings.Lines(string(text)) {
		var e starling.Recovered
		ok(t, json.Unmarshal([]byte(line), &e))
		texts = append(texts, e.Content)
	}
	return strings.Join(texts, " ")
}
