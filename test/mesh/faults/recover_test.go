package faults_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// losing is a cluster in which two of the three voters of group 1 are lost.
type losing struct {
	*simcluster.World
	survivor         string
	lost, rest       []string // the other two voters; nodes without a replica
	near, far, there *client.Client
	seen             *client.Follow // far's subscription
}

// newLosing returns the cluster before any loss.
func newLosing(t *testing.T) *losing {
	w := &losing{World: simcluster.NewWorld(t, "fra", "iad", "sin", "gru", "syd")}
	w.ReplaceAfter, w.Before = 20*time.Second, simcluster.FastScans
	for _, p := range w.Peers {
		w.Start(p.ID)
	}
	p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Leader != "" })
	for _, q := range w.Peers {
		switch voter := slices.Contains(p.Voters, q.ID); {
		case voter && q.ID != p.Leader && w.survivor == "":
			w.survivor = q.ID
		case voter:
			w.lost = append(w.lost, q.ID)
		default:
			w.rest = append(w.rest, q.ID)
		}
	}
	at := func(id string) int {
		return slices.IndexFunc(w.Peers, func(q starling.Peer) bool { return q.ID == id })
	}
	w.near, w.far, w.there = w.Dial("near", at(w.survivor)), w.Dial("far", at(w.rest[0])), w.Dial("there", at(w.lost[0]))
	w.Say(w.near, simcluster.Lobby, "kept", 10)
	var err error
	w.seen, err = w.far.Follow(t.Context(), simcluster.Lobby, 0)
	ok(t, err)
	return w
}

// lose partitions the survivor, lets the other voters acknowledge messages without it, and then
// removes them.
func (w *losing) lose() {
	time.Sleep(5 * time.Second)
	var others []string
	for _, q := range w.Peers {
		if q.ID != w.survivor {
			others = append(others, w.Host(q.ID))
		}
	}
	w.Net.Cut([]string{w.Host(w.survivor)}, others)
	w.Say(w.there, simcluster.Lobby, "lost", 5)
	for range 15 {
		_, err := w.seen.Next(w.T.Context())
		ok(w.T, err)
	}
	for _, id := range w.lost {
		w.Kill(id, 100)
	}
	w.Net.Heal()
}

// told checks the response to an operator who has not accepted the data loss.
func (w *losing) told() {
	info, err := starling.RecoverInfo{}, errors.New("not asked")
	for range 100 {
		if info, err = w.Recover(w.rest[1], "1"); err == nil {
			break
		}
		time.Sleep(500 * time.Millisecond)
	}
	if err != nil || info.Recovered || info.Survivor.Node != w.survivor || info.Survivor.Rooms != 2 || info.Survivor.LastCommand == 0 || len(info.Here) != 1 {
		w.T.Fatalf("what would be lost: %+v, %v", info, err)
	}
	w.T.Log(strings.Join(info.Loss(), "\n"))
	time.Sleep(10 * time.Second)
	if q, err := w.Operate("groups.explain"); err == nil {
		w.T.Errorf("it goes on without consent: %+v", q)
	}
	var q starling.GroupPlan
	ok(w.T, w.Ask(w.rest[0], "groups.explain", &q, "1"))
	if q.Leader != "" || !strings.Contains(q.Why, "edge-node groups recover 1") || !strings.Contains(q.Losses[0], "the rooms are unavailable: 1 of 3 voters") {
		w.T.Errorf("a group that nobody can lead: %+v", q)
	}
}

// same checks that all nodes have the same history.
func (w *losing) same(want []string) {
	for i, q := range w.Peers {
		c := w.Dial("later-"+q.ID, i)
		if got, _ := w.History(c, simcluster.Lobby); !slices.Equal(got, want) {
			w.T.Errorf("%s has %v", q.ID, got)
		}
		ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
		follow, err := c.Follow(ctx, simcluster.Lobby, 0)
		for k := range want {
			var e client.Event
			if err == nil {
				e, err = follow.Next(ctx)
			}
			if err != nil || e.Content != want[k] {
				w.T.Errorf("%s follows %q, %v as %d", q.ID, e.Content, err, k+1)
			}
		}
		cancel()
		_ = c.Close()
	}
}

// handedOver checks that a returning lost replica has saved the entries that only it had, and that
// an operator can find them.
func (w *losing) handedOver() {
	w.T.Helper()
	var files []starling.RecoveredInfo
	ok(w.T, w.Ask(w.survivor, "groups.recovered", &files))
	for _, f := range files {
		text, err := os.ReadFile(w.Path(filepath.Join(f.Node, f.File)))
		ok(w.T, err)
		var said []string
		for line := range strings.Lines(string(text)) {
			var e starling.Recovered
			ok(w.T, json.Unmarshal([]byte(line), &e))
			if e.Room == simcluster.Lobby {
				said = append(said, e.Content)
			}
		}
		if f.Group == 1 && slices.Equal(said, []string{"lost 1", "lost 2", "lost 3", "lost 4", "lost 5"}) && f.Events == 5 {
			return
		}
		w.T.Logf("%+v has %q", f, said)
	}
	w.T.Errorf("nobody has what was lost: %+v", files)
}

// Two of a group's three regions are lost permanently. On an operator's command the third continues
// in a new epoch and adds voters on the available nodes. Messages that only the lost replicas
// acknowledged are gone, and clients that saw them are notified. If the lost replicas return, they
// change nothing and do not save the content of a room that was deleted meanwhile.
func TestFault29RecoverWithLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newLosing(t)
		if _, err := w.Recover(w.survivor, "1", "accept-loss", w.survivor, "1"); wire.Code(err) != wire.CodeConflict || !strings.Contains(err.Error(), "nothing to recover") {
			t.Errorf("a group with all its voters: %v", err)
		}
		_, err := w.near.Create(t.Context(), "~fra/over", client.AccessOpen)
		ok(t, err)
		w.Say(w.near, "~fra/over", "secret", 3)
		w.lose()
		w.told()
		for group := range 6 {
			if info, err := w.Recover(w.rest[0], fmt.Sprint(group)); err == nil && len(info.Here) < info.Needed {
				w.Recovers(w.rest[0], fmt.Sprint(group))
			} else if wire.Code(err) != wire.CodeConflict {
				t.Errorf("group %d: %+v, %v", group, info, err)
			}
		}
		ack := w.Say(w.near, simcluster.Lobby, "after", 5)
		if ack.Seq != 15 || ack.Epoch <= 1 {
			t.Errorf("the last ack is %+v", ack)
		}
		changed := (*client.EpochChanged)(nil)
		if e, err := w.seen.Next(t.Context()); !errors.As(err, &changed) || changed.New != ack.Epoch {
			t.Errorf("who saw what is lost gets %+v, %v", e, err)
		}
		w.Until("three voters again", w.ReplaceAfter+60*time.Second, func(p starling.GroupPlan) bool {
			return len(p.Voters) == 3 && p.Next == "" && len(p.Learners) == 0
		})
		want, epoch := w.History(w.near, simcluster.Lobby)
		if len(want) != 15 || want[10] != "after 1" || epoch != ack.Epoch {
			t.Errorf("epoch %d has %v", epoch, want)
		}
		simcluster.Say(t, w.near, client.Message{Room: "~fra/over", Kind: client.KindDelete})
		time.Sleep(130 * time.Second) // two scans, which remove it
		for _, id := range w.lost {
			w.Start(id)
		}
		time.Sleep(time.Minute)
		w.same(want)
		w.handedOver()
		w.Say(w.near, simcluster.Lobby, "at last", 1)
		for _, c := range []*client.Client{w.near, w.far, w.there} {
			_ = c.Close()
		}
		equalReplicas(w.World, 1)
		w.StopAll()
	})
}
