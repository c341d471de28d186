package messaging_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func manyWords(n int) []string {
	words := make([]string, n)
	for i := range words {
		words[i] = fmt.Sprint("слово", i)
	}
	return words
}

// A list far beyond the directory's limit is set and read through the API, and applies on every node.
func TestLargeFilter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		b, bob := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0), w.Dial("bob", 2)
		filter := &apiv1.Hook{Name: "rude", Kind: apiv1.HookKind_HOOK_KIND_FILTER, Words: append(manyWords(10_000), "กู"), Domains: []string{"*.junk.example"}}
		set := func() {
			t.Helper()
			_, err := b.SetHook(t.Context(), &apiv1.SetHookRequest{Hook: filter})
			ok(t, err)
			time.Sleep(5 * time.Second)
		}
		expect := func(codes map[string]string) {
			t.Helper()
			for text, want := range codes {
				if _, err := bob.Publish(t.Context(), client.Message{Room: "lobby", Content: text}); wire.Code(err) != want {
					t.Errorf("%s: got %v, want %q", text, err, want)
				}
			}
		}
		set()
		expect(map[string]string{"กูไม่ไป": wire.CodeRejected, "слово9999": wire.CodeRejected, "a.junk.example": wire.CodeRejected, "ไปกินข้าวกัน": ""})
		list, err := b.ListHooks(t.Context(), &apiv1.ListHooksRequest{})
		if ok(t, err); !slices.Equal(list.Hooks[0].Words, filter.Words) || !slices.Equal(list.Hooks[0].Domains, filter.Domains) {
			t.Errorf("listed %d words and the domains %q", len(list.Hooks[0].Words), list.Hooks[0].Domains)
		}
		filter.Words = append(manyWords(1000), "darn")
		set()
		expect(map[string]string{"darn": wire.CodeRejected, "กูไม่ไป": ""})

		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		time.Sleep(6 * time.Minute) // a refresh of the app store fails
		expect(map[string]string{"darn": wire.CodeRejected})
		w.Net.Heal()
		time.Sleep(time.Minute)

		ok(t, w.Store("fra-1").Delete(t.Context(), "demo", "filters/rude"))
		if _, err := b.SendMessage(t.Context(), &apiv1.SendMessageRequest{Room: "lobby", ActAs: "bob", Content: "darn"}); err == nil {
			t.Error("a message bypasses a filter whose list is missing")
		}
		set()
		filter.Words = []string{"heck"}
		set()
		expect(map[string]string{"heck": wire.CodeRejected, "darn": ""})
		if left := w.Store("sin-1").List("demo", ""); len(left) > 0 {
			t.Errorf("a small filter leaves %v in the store", left)
		}
		ok(t, bob.Close())
		w.StopAll()
	})
}

// Below feature level 2, filters have the directory's space, and the error names the node to upgrade.
func TestLargeFilterNeedsFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 1
		w.StartAll()
		w.PutHook("1", directory.Hook{Name: "rude", Kind: directory.Filter, Words: manyWords(500)})
		large, _ := json.Marshal(directory.Hook{Name: "rude", Kind: directory.Filter, Words: manyWords(1000)})
		_, err := w.Hook("hooks.put", "2", "demo", string(large))
		if wire.Code(err) != wire.CodeTooMany || !strings.Contains(err.Error(), "feature level 2") || !strings.Contains(err.Error(), "fra-1") {
			t.Errorf("a large filter: %v", err)
		}
		if _, err := w.Store("fra-1").Put(t.Context(), "demo", "a", nil); err == nil || !strings.Contains(err.Error(), "feature level 2") {
			t.Errorf("storing a value: %v", err)
		}
		w.StopAll()
	})
}

// A filter with an entry that cannot work is refused, and one that works reads only the name of a file.
func TestFilterEntriesAndFileMessages(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, _ *client.Client) {
		dead, _ := json.Marshal(directory.Hook{Name: "rude", Kind: directory.Filter, Domains: []string{"junk.example/path"}})
		if _, err := w.Hook("hooks.put", "1", "demo", string(dead)); wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), "has a path") {
			t.Errorf("a domain with a path: %v", err)
		}
		w.PutHook("2", directory.Hook{Name: "rude", Kind: directory.Filter, Words: []string{"*ass*", "420"}, Mask: true})
		file := client.File{ID: strings.Repeat("a55f", 16), Name: "ass.txt", Size: 420, Type: "text/plain"}
		simcluster.Say(t, alice, file.Message("lobby"))
		file.Name = "***.txt"
		if got, want := w.Events(alice, "lobby")[0].Content, file.Message("lobby").Content; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
