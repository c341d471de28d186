package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func TestServerWithoutManageIsAUser(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		_, err := alice.Create(t.Context(), "team", client.AccessGroup)
		ok(t, err)
		var keys []starling.KeyInfo
		ok(t, w.Ask("iad-1", "apps.keys.put", &keys, "1", "demo", "bot", "send", "act_as"))
		bot := w.DialOf(edge.Key{ID: "bot", App: "demo", Secret: []byte(keys[0].Secret)}, simcluster.StewardName, 0)
		defer bot.Close()
		simcluster.Say(t, bot, client.Message{Room: "lobby", Content: "hello"})
		if _, err := bot.Publish(t.Context(), client.Message{Room: "team", Content: "hello"}); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("it speaks in a group that it is not in: %v", err)
		}
	})
}

// A server cannot use a webhook to read beyond its key's scope, or make its app too large to back up.
func TestHooksThatAreRefused(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, _, _ *client.Client) {
		put := func(h directory.Hook) string {
			text, _ := json.Marshal(h)
			_, err := w.AskAs(relay.Peer{App: "demo", User: "server", ActAs: true, Lacks: grant.Read}, "hooks.put", h.Name, "", string(text))
			return wire.Code(err)
		}
		if code := put(directory.Hook{Name: "spy", Kind: directory.Webhook, URL: "https://spy.example", Secrets: [][]byte{make([]byte, 32)}}); code != wire.CodeForbidden {
			t.Errorf("a webhook without the scope read: %q", code)
		}
		words := slices.Repeat([]string{strings.Repeat("<", 64)}, 60)
		time.Sleep(10 * time.Second) // the feature level rises
		for i := range 4 {
			if code := put(directory.Hook{Name: fmt.Sprint("f", i), Kind: directory.Filter, Words: words}); code != "" {
				t.Errorf("filter %d: %q", i, code)
			}
		}
		if code := put(directory.Hook{Name: "huge", Kind: directory.Filter, Words: slices.Repeat(words, 42)}); code != wire.CodeTooMany {
			t.Errorf("a filter beyond the app's limit: %q", code)
		}
		if apps, err := w.Hook("apps.copy"); err != nil || len(apps) > wire.ClientFrame/2 {
			t.Errorf("the app takes %d bytes in a backup: %v", len(apps), err)
		}
	})
}
