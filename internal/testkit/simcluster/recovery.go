package simcluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// Rounds is the iteration count of a randomized test: higher if STARLING_LONG is set, lower under
// the race detector.
func Rounds(usual, long uint64) uint64 {
	switch {
	case os.Getenv("STARLING_LONG") != "":
		return long
	case UnderRace:
		return (usual + 2) / 3
	}
	return usual
}

// LoadPause is how long a continuous sender waits between messages.
func LoadPause(usual time.Duration) time.Duration {
	if UnderRace {
		return max(5*usual, 250*time.Millisecond)
	}
	return usual
}

var LostAppKey = edge.Key{ID: "late-1", App: "late", Secret: []byte("the key of an app that is created late")}

// BeginLoss starts three regions and stops sin-1, whose directory misses what follows.
func (w *World) BeginLoss() {
	w.Survive = geo.SurviveNode
	w.StartAll()
	w.Stop("sin-1")
	time.Sleep(10 * time.Second)
}

// RecoverFromSin recovers the directory from sin-1 alone. Other nodes then return with their
// rooms and files and, if WithCopies is set, with their copies of the directory.
func (w *World) RecoverFromSin(withCopies bool, returning ...string) {
	time.Sleep(2 * time.Second)
	w.StopAll()
	w.Start("sin-1")
	w.Recovers("sin-1", "0")
	for _, id := range returning {
		if !withCopies {
			w.LoseDirectoryCopy(id)
		}
		w.Start(id)
	}
	time.Sleep(10 * time.Second)
}

// LoseDirectoryCopy deletes a stopped node's copy of the directory. It runs the node without one until
// its old replica of group 0 is superseded, from which it would rebuild the copy.
func (w *World) LoseDirectoryCopy(id string) {
	file, before, lag := filepath.Join(w.Path(id), "directory.json"), w.Before, new(Gate)
	OK(w.T, os.Remove(file))
	lag.Close()
	w.Before = func(n *NodeSetup) { n.BeforeDirectoryChange = lag.Wait }
	w.Start(id)
	w.Before = before
	time.Sleep(10 * time.Second)
	w.Net.PowerOff(w.Host(id))
	lag.Open()
	w.Kill(id, 100)
	OK(w.T, os.RemoveAll(file))
}

func (w *World) MustChange(c directory.Change) {
	w.T.Helper()
	OK(w.T, w.First().Change(w.T.Context(), rand.Text(), c))
}

// CreateWithFile creates an app, and sends a file to its lobby.
func (w *World) CreateWithFile(key edge.Key) client.File {
	app := directory.App{Name: key.App, Open: true, Homes: []string{"fra"}, Keys: []directory.Key{{ID: key.ID, Secret: key.Secret}}}
	_, err := admin.ImportApp.Call(w.T.Context(), Operating{w}, admin.ImportAppArgs{ID: rand.Text(), App: app})
	OK(w.T, err)
	c := w.DialOf(key, "alice", 0)
	defer c.Close()
	f, _ := w.SendLabeled(c, "lobby", "contract")
	return f
}

// ExpectNextSeq sends a message, which must get the given seq within a minute.
func (w *World) ExpectNextSeq(c *client.Client, room string, seq uint64) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	defer cancel()
	if ack, err := c.Publish(ctx, client.Message{Room: room, Content: "next"}); err != nil || ack.Seq != seq {
		w.T.Errorf("a send to %s got seq %d, %v; want seq %d", room, ack.Seq, err, seq)
	}
}

// Recover asks a node to recover a group, or to report what would be lost.
func (w *World) Recover(at string, args ...string) (info starling.RecoverInfo, err error) {
	b, err := w.Nodes[at].Node.Operate(w.T.Context(), "groups.recover", args...)
	if err == nil {
		err = json.Unmarshal(b, &info)
	}
	return info, err
}

// Recovers recovers a group as soon as its lost nodes are detected as down.
func (w *World) Recovers(at, group string) (info starling.RecoverInfo) {
	w.T.Helper()
	var err error
	for range 100 {
		if info, err = w.Recover(at, group); err == nil {
			accept := []string{group, "accept-loss", info.Survivor.Node, fmt.Sprint(info.Epoch)}
			if info, err = w.Recover(at, accept...); err == nil {
				again, err := w.Recover(at, accept...) // as after a lost response
				if err != nil || !again.Recovered || again.Epoch != info.Epoch {
					w.T.Errorf("group %s, accepted once and asked for twice: %+v, %v", group, again, err)
				}
				break
			}
		}
		time.Sleep(500 * time.Millisecond)
	}
	if err != nil || !info.Recovered {
		w.T.Fatalf("group %s: %+v, %v", group, info, err)
	}
	return info
}

// Say sends messages and returns the last ack.
func (w *World) Say(c *client.Client, room, text string, n int) (last client.Ack) {
	w.T.Helper()
	for k := range n {
		var err error
		last, err = c.Publish(w.T.Context(), client.Message{Room: room, Content: fmt.Sprint(text, " ", k+1)})
		OK(w.T, err)
	}
	return last
}

func (w *World) History(c *client.Client, room string) (texts []string, epoch uint64) {
	w.T.Helper()
	page, err := c.History(w.T.Context(), room, 0, 0, client.Linearizable())
	OK(w.T, err)
	for _, e := range page.Events {
		texts = append(texts, e.Content)
	}
	return texts, page.Epoch
}

const Lobby = "~fra/lobby"

// NewRegion returns a single-region cluster of the given size that replaces lost nodes after a
// short delay.
func NewRegion(t *testing.T, nodes int) *World {
	w := NewWorld(t, "fra")
	for i := 1; i < nodes; i++ {
		p := starling.Peer{ID: fmt.Sprintf("fra-%d", i+1), Region: "fra", Addr: fmt.Sprintf("10.0.%d.1:7400", i)}
		w.Peers = append(w.Peers, p)
		w.Disks[p.ID] = simdisk.New(0)
		w.Issue(p)
	}
	w.Survive, w.ReplaceAfter = geo.SurviveNode, 20*time.Second
	return w
}

// Operate sends an operator request about group 1 to any running node that knows the group's
// leader.
func (w *World) Operate(what string, args ...string) (p starling.GroupPlan, err error) {
	for _, id := range w.Running() {
		var b []byte
		if b, err = w.Nodes[id].Node.Operate(w.T.Context(), what, append([]string{"1"}, args...)...); err == nil {
			p = starling.GroupPlan{}
			if err = json.Unmarshal(b, &p); p.Leader != "" {
				return p, err
			}
			err = errors.Join(err, errors.New("nobody leads it"))
		}
	}
	return p, err
}

func (w *World) Running() (ids []string) {
	for _, p := range w.Peers {
		if w.Nodes[p.ID] != nil {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// Until polls group 1 until it is ready, and fails after limit.
func (w *World) Until(what string, limit time.Duration, ready func(starling.GroupPlan) bool) starling.GroupPlan {
	w.T.Helper()
	var p starling.GroupPlan
	var err error
	for start := time.Now(); time.Since(start) < limit; time.Sleep(100 * time.Millisecond) {
		if p, err = w.Operate("groups.explain"); err == nil && ready(p) {
			w.T.Logf("%s after %v", what, time.Since(start).Round(100*time.Millisecond))
			return p
		}
	}
	w.T.Fatalf("not within %v: %s; %+v, %v", limit, what, p, err)
	return p
}

// Chatter sends continuously until stopped; no send may fail.
func (w *World) Chatter(regions ...int) (stop func() int) {
	c := w.Dial("talker", regions...)
	w.T.Cleanup(func() { _ = c.Close() })
	ctx, cancel := context.WithCancel(w.T.Context())
	var sent atomic.Int64
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if _, err := c.Publish(w.T.Context(), client.Message{Room: "lobby", Content: "still here"}); err != nil {
				w.T.Errorf("send %d: %v", sent.Load(), err)
			}
			sent.Add(1)
			time.Sleep(LoadPause(50 * time.Millisecond))
		}
	}()
	return func() int {
		cancel()
		<-done
		return int(sent.Load())
	}
}

// Sorted returns a sorted copy of s.
func Sorted(s []string) []string { return slices.Sorted(slices.Values(s)) }

// Free returns a node that has no replica of a group.
func (w *World) Free(p starling.GroupPlan) string {
	i := slices.IndexFunc(w.Peers, func(x starling.Peer) bool { return !slices.Contains(slices.Concat(p.Voters, p.Learners), x.ID) })
	return w.Peers[i].ID
}
