package locality_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// neighbours are two users in Singapore. Frankfurt keeps the names of their inboxes and rooms.
type neighbours struct {
	*world
	ann, bo      string
	direct, team string
}

func settleNeighbours(t *testing.T, w *world) *neighbours {
	n := &neighbours{world: w, ann: w.named("ann", "fra", client.InboxRoom), team: w.named("team", "fra", itself)}
	for i := 0; n.bo == ""; i++ {
		if bo := fmt.Sprint("bo-", i); w.originOf(client.InboxRoom(bo)) == "fra" && w.originOf(client.DirectRoom(n.ann, bo)) == "fra" {
			n.bo, n.direct = bo, client.DirectRoom(n.ann, bo)
		}
	}
	version := w.First().Directory().Version()
	ann, server := w.connect(n.ann, "sin-1"), w.backend()
	w.connect(n.bo, "sin-2")
	w.awaitIn("sin", client.InboxRoom(n.ann), client.InboxRoom(n.bo))
	simcluster.Say(t, server, client.Message{Room: n.team, Kind: client.KindCreate, Access: client.AccessGroup, ActAs: n.ann})
	simcluster.Say(t, server, client.Message{Room: n.team, Kind: client.KindJoin, ActAs: n.bo})
	w.Say(ann, n.direct, "hello", 1)
	w.awaitIn("sin", n.team, n.direct)
	if now := w.First().Directory().Version(); now != version {
		t.Errorf("the moves changed the directory %d times", now-version)
	}
	w.hangUp()
	return n
}

// expectLocalDay checks that no everyday action at a node takes as long as a round trip to Frankfurt.
func (n *neighbours) expectLocalDay(t *testing.T, node string) {
	t.Helper()
	defer n.hangUp()
	var ann, bo *client.Client
	var direct, team *client.Follow
	var last client.Event
	var file client.File
	online, typing := make(chan struct{}, 1), make(chan struct{}, 1)
	noteTyping := client.WithSignals(func(s client.Signals) {
		if len(s.Typing) > 0 && len(typing) == 0 {
			typing <- struct{}{}
		}
	})
	for _, action := range []struct {
		name  string
		limit time.Duration
		do    func(context.Context) error
	}{
		{"connecting", near, func(context.Context) error { ann, bo = n.connect(n.ann, node), n.connect(n.bo, node); return nil }},
		{"the list", near, func(ctx context.Context) error {
			list, _, err := bo.Conversations(ctx, 0)
			if err == nil && len(list) != 2 {
				err = fmt.Errorf("it has %+v", list)
			}
			return err
		}},
		{"history", near, func(ctx context.Context) error {
			_, err := bo.Messages(ctx, n.team, client.Range{Newest: true})
			return err
		}},
		{"subscribing", near, func(ctx context.Context) (err error) {
			if direct, err = bo.FollowFromHead(t.Context(), n.direct); err == nil {
				team, err = bo.FollowFromHead(t.Context(), n.team, noteTyping)
			}
			return err
		}},
		{"a direct message", near, func(ctx context.Context) error { return send(ann, n.direct)(ctx) }},
		{"its delivery", near, func(ctx context.Context) error { _, err := direct.Next(ctx); return err }},
		{"a group message", near, func(ctx context.Context) error { return send(ann, n.team)(ctx) }},
		{"its delivery", near, func(ctx context.Context) (err error) { last, err = team.Next(ctx); return err }},
		{"a read mark", near, func(ctx context.Context) error { _, err := bo.Read(ctx, n.bo, last); return err }},
		{"a profile", near, func(ctx context.Context) error { _, err := bo.Profiles(ctx, n.ann); return err }},
		{"an upload", near, func(ctx context.Context) (err error) {
			if file, err = ann.Upload(ctx, n.team, "plan.txt", "", bytes.NewReader([]byte(time.Now().String())), nil); err == nil {
				_, err = ann.Publish(ctx, file.Message(n.team))
			}
			return err
		}},
		{"a download", near, func(ctx context.Context) error {
			_, err := bo.Download(ctx, n.team, file.ID, io.Discard, nil)
			return err
		}},
		{"presence", 3 * time.Second, func(ctx context.Context) error { // signals are sent at intervals
			ok(t, ann.SetPresence(client.Presence{Own: client.Online}))
			ok(t, bo.SetPresence(client.Presence{Own: client.Online, Watch: []string{n.ann}, Each: func(_ string, state client.State, _ time.Time) {
				if state == client.Online && len(online) == 0 {
					online <- struct{}{}
				}
			}}))
			return receive(ctx, online)
		}},
		{"typing", 3 * time.Second, func(ctx context.Context) error { ann.Typing(n.team); return receive(ctx, typing) }},
	} {
		if d := took(t, node+": "+action.name, action.do); d > action.limit {
			t.Errorf("%s: %s took %v", node, action.name, d)
		}
		if t.Failed() {
			t.FailNow()
		}
	}
}

func receive(ctx context.Context, from <-chan struct{}) error {
	select {
	case <-from:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Singapore has more nodes than a group has replicas, so some must ask their neighbours for a room.
func TestNeighboursNeedNoOtherRegion(t *testing.T) {
	regions := []string{"fra", "sin", "sin", "sin", "sin"}
	twoGroups := func(w *world) { w.also(func(n *simcluster.NodeSetup) { n.Config.GroupsPerRegion = 2 }) }
	inHomedWorld(t, regions, twoGroups, func(t *testing.T, w *world) {
		n := settleNeighbours(t, w)
		nodes := []string{"sin-1", "sin-2", "sin-3", "sin-4"}
		for _, node := range nodes {
			n.expectLocalDay(t, node)
		}
		w.Kill("fra-1", 100)
		for _, node := range nodes {
			w.Stop(node)
			w.Start(node)
			time.Sleep(15 * time.Second)
			n.expectLocalDay(t, node)
		}
	})
}
