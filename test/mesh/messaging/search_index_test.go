package messaging_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func indexLate(s *simcluster.NodeSetup) { s.IndexDelay = time.Hour }

func TestImportedAndRestoredRoomsAreIndexedAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, indexLate)
		backlog := func() int {
			time.Sleep(5 * time.Second)
			return int(simcluster.Value(t, simcluster.Scrape(w.First()), "starling_index_backlog_events"))
		}
		const rooms, messages = 3, 200
		long := time.Now().Add(-24 * time.Hour)
		createGroups(t, server, rooms, long)
		others := backlog() // the inboxes and the node's own rooms
		simcluster.SayMany(t, server, messages, func(int) client.Message {
			return client.Message{Room: "r0", Content: "old", ActAs: "host", Detail: &client.Detail{Sent: long}}
		})
		if n := backlog() - others; n > messages/4 {
			t.Errorf("an import leaves %d events unindexed", n)
		}
		live := client.Message{Room: "r1", Content: "new"}
		simcluster.Say(t, server, live) // the metric counts a room's first batch as one event
		simcluster.SayMany(t, server, messages, func(int) client.Message { return live })
		if n := backlog() - others; n < messages {
			t.Errorf("only %d new messages wait for the index", n)
		}

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		simcluster.CloseAll(server)
		w.Replace()
		time.Sleep(15 * time.Second)
		before := backlog()
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		if n := backlog() - before; n >= rooms {
			t.Errorf("a restore leaves %d events unindexed", n)
		}
	})
}

// An export asks the leader of each listed room.
func TestUnindexedRoomsOfOthersAreNotExported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, server := newRulesWorld(t, indexLate)
		createGroups(t, server, 5, time.Now().Add(-24*time.Hour))
		time.Sleep(5 * time.Second) // these are indexed now
		simcluster.Say(t, server, client.Message{Room: "r1", Kind: client.KindJoin, ActAs: "eve"})
		ban := &client.Detail{Subject: "eve"}
		simcluster.Say(t, server, client.Message{Room: "r2", Kind: client.KindBan, Detail: ban})
		simcluster.Say(t, server, client.Message{Room: "r3", Content: "not about her", ActAs: "host"})
		simcluster.Say(t, server, client.Message{Room: client.DirectRoom("host", "eve"), Content: "hi", ActAs: "host"})
		time.Sleep(listsSettle)
		for user, want := range map[string][]string{
			"eve": {client.DirectRoom("host", "eve"), client.InboxRoom("eve"), "r1", "r2"},
			"odo": {client.InboxRoom("odo"), "r0", "r1", "r2", "r3", "r4"},
		} {
			rooms, err := admin.InvolvedRooms.Call(t.Context(), server, admin.InvolvedRoomsArgs{User: user})
			ok(t, err)
			var got []string
			for _, r := range rooms {
				got = append(got, r.Room)
			}
			if slices.Sort(want); !slices.Equal(got, want) {
				t.Errorf("the rooms of %s are %q, want %q", user, got, want)
			}
		}
	})
}
