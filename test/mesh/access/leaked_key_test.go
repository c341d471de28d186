package access_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// expectLobby checks the texts of the lobby, in any order.
func expectLobby(w *simcluster.World, want ...string) {
	w.T.Helper()
	page, err := w.Backend(w.Key, simcluster.Server, 0).ListMessages(w.T.Context(), &apiv1.ListMessagesRequest{Room: "lobby"})
	ok(w.T, err)
	var got []string
	for _, m := range page.Messages {
		got = append(got, m.Content)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		w.T.Errorf("the lobby has %q, want %q", got, want)
	}
}

// Scheduled messages and accepted sends survive the deletion of their key, unless it is marked as
// leaked, then or later. The node with the accepted sends restarts, and delivers them before it
// learns of the change.
func TestLeakedKeyDropsQueuedMessages(t *testing.T) {
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		ctx, due := t.Context(), time.Now().Add(90*time.Second)
		scheduled := func(key string) client.Message {
			m := client.Later("alice", client.Message{Room: "lobby", ID: key, Content: "scheduled " + key}, due)
			m.Detail.Key = "the node replaces this"
			return m
		}
		clients := map[string]*client.Client{}
		for _, key := range []string{"routine", "leaked", "leaked-later"} {
			clients[key] = w.DialOf(w.AddKey("demo", key), "alice", 2)
			_, err := clients[key].Publish(ctx, scheduled(key))
			ok(t, err)
		}
		alice := w.Dial("alice", 0)
		defer alice.Close()
		if ack, err := alice.Publish(ctx, scheduled("routine")); err != nil || !ack.Duplicate {
			t.Errorf("a retry with another key: %+v, %v", ack, err)
		}
		w.MoveInboxAway("alice")

		w.Net.Cut([]string{w.Host("sin-1")}, []string{w.Host("fra-1"), w.Host("iad-1")})
		time.Sleep(10 * time.Second)
		for key, c := range clients {
			if ack, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "accepted " + key, Level: client.LevelAccepted}); err != nil || ack.Level != client.LevelAccepted {
				t.Errorf("a send with the key %s: %+v, %v", key, ack, err)
			}
			c.Close()
		}
		operator := w.Backend(w.Other, edge.Claims{User: "root", Role: edge.Operator}, 0)
		for _, r := range []*apiv1.DeleteKeyRequest{{KeyId: "routine"}, {KeyId: "leaked", Leaked: true}, {KeyId: "leaked-later"}, {KeyId: "leaked-later", Leaked: true}} {
			r.App = "demo"
			_, err := operator.DeleteKey(ctx, r)
			ok(t, err)
		}
		time.Sleep(3 * time.Second)
		list, err := w.Backend(w.Key, simcluster.Server, 0).ListScheduledMessages(ctx, &apiv1.ListScheduledMessagesRequest{User: "alice"})
		if err != nil || len(list.Messages) != 1 {
			t.Errorf("scheduled long before their time: %v, %v; want only that of the routine key", list, err)
		}

		w.Kill("sin-1", 0)
		w.Before = func(n *simcluster.NodeSetup) { n.BeforeDirectoryChange = func() { time.Sleep(time.Until(due)) } }
		w.Start("sin-1")
		w.Net.Heal()
		time.Sleep(time.Until(due) - time.Second)
		expectLobby(w, "accepted routine")
		time.Sleep(5 * time.Second)
		expectLobby(w, "accepted routine", "scheduled routine")
	})
}

// An operator who deletes the key of their own token gets the result.
func TestOperatorDeletesOwnKey(t *testing.T) {
	inOneNodeKeys(t, 0, func(t *testing.T, w *simcluster.World) {
		claims := edge.Claims{User: "root", Role: edge.Operator, Expires: time.Now().Add(time.Hour)}
		operator := w.Backend(w.AddKey(directory.SystemApp, "http"), claims, 0)
		_, err := operator.DeleteKey(t.Context(), &apiv1.DeleteKeyRequest{App: directory.SystemApp, KeyId: "http"})
		ok(t, err)

		key := w.AddKey(directory.SystemApp, "session")
		cfg := w.ClientConfig(key, "root", nil, func() string { return "10.0.0.99" }, 0)
		cfg.Transport, cfg.Token = client.WebSocket, func(context.Context) (string, error) { return edge.Mint(key, claims) }
		c, err := client.Dial(t.Context(), cfg)
		ok(t, err)
		defer c.Close()
		_, err = admin.DeleteAppKey.Call(t.Context(), c, admin.DeleteAppKeyArgs{ID: "1", App: directory.SystemApp, Key: "session"})
		ok(t, err)
	})
}

// At feature level 2, a leaked key is deleted and its sessions end, but nothing is stored that the
// previous release cannot read.
func TestLeakedKeyAtLevel2(t *testing.T) {
	inOneNodeKeys(t, 2, func(t *testing.T, w *simcluster.World) {
		alice := w.DialOf(w.AddKey("demo", "old"), "alice", 0)
		defer alice.Close()
		_, err := alice.Publish(t.Context(), client.Later("alice", client.Message{Room: "lobby", Content: "scheduled"}, time.Now().Add(3*time.Second)))
		ok(t, err)
		_, err = w.First().Operate(t.Context(), "apps.keys.delete", "1", "demo", "old", "leaked")
		if wire.Code(err) != wire.CodeConflict || !strings.Contains(err.Error(), "was deleted, but") {
			t.Errorf("marking the key: %v", err)
		}
		if snapshot, err := w.First().Directory().Snapshot(); err != nil || !strings.HasPrefix(string(snapshot), `{"v":7,`) {
			t.Errorf("the directory begins with %.10s, %v", snapshot, err)
		}
		time.Sleep(5 * time.Second)
		if _, err := alice.Publish(t.Context(), client.Message{Room: "lobby", Content: "late"}); err == nil {
			t.Error("the session has outlived its key")
		}
		expectLobby(w, "scheduled")
	})
}

func inOneNodeKeys(t *testing.T, maxLevel int, test func(*testing.T, *simcluster.World)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = maxLevel
		w.Other = edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(strings.Repeat("other", 8))}
		w.Start("fra-1")
		defer w.StopAll()
		time.Sleep(5 * time.Second)
		test(t, w)
	})
}
