package messaging_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestListFollowsABusyRoomClosely(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		user := simcluster.UuidOf(1)
		createGroupOf(t, server, "team", 3)
		live := simcluster.WatchLive(t.Context(), connect(w, user, 0), user)
		time.Sleep(listsSettle)
		for i := range 5 {
			simcluster.Say(t, server, client.Message{Room: "team", Content: "hello", ActAs: simcluster.UuidOf(0)})
			time.Sleep(320 * time.Millisecond)
			expectList(t, "the live list", live.Entries(), fmt.Sprint("team ", i+1))
		}
	})
}

func TestReadMarksShareTheEntriesOfMessages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		author, user := simcluster.UuidOf(0), simcluster.UuidOf(1)
		createGroupOf(t, server, "team", 3)
		device := connect(w, user, 0)
		time.Sleep(listsSettle)
		entries := func() (n uint64) {
			for _, node := range w.Nodes {
				for _, group := range node.Node.Parts.Replicas.Host().Status() {
					n += group.Applied
				}
			}
			return n / uint64(len(w.Nodes))
		}
		const messages = 300
		var marks sync.WaitGroup
		before := entries()
		for range messages {
			ack, err := server.Publish(t.Context(), client.Message{Room: "team", Content: "hello", ActAs: author})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(15 * time.Millisecond)
			marks.Go(func() {
				if _, err := device.Read(t.Context(), user, client.Event{Room: "team", Seq: ack.Seq}); err != nil {
					t.Error(err)
				}
			})
			time.Sleep(15 * time.Millisecond)
		}
		marks.Wait()
		if used := entries() - before; used > messages*5/4 {
			t.Errorf("%d messages and as many read marks took %d entries", messages, used)
		}
		if _, badge := pagedList(t, device, user, 1, client.Derived()); badge != 0 {
			t.Errorf("%d messages are unread", badge)
		}
	})
}
