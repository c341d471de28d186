package consumers

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

var lobby = room.ID{App: "demo", Room: "lobby"}

// node is the core of a one-node cluster whose app has a content key.
type node struct {
	*Set
	t    *testing.T
	sent int
}

func newNode(t *testing.T) *node {
	log := slog.New(slog.DiscardHandler)
	c := cluster.New(cluster.Config{
		Node: "n1", Region: "eu", Regions: []string{"eu"}, MaxLevel: directory.MaxLevel,
		View: func() *mesh.View { return &mesh.View{} }, Now: time.Now,
	})
	keyFile := filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keyFile, []byte("demo k1 1999-01-01T00:00:00Z "+base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600))
	keys := replica.NewKeys(replica.KeysConfig{Cluster: c, File: keyFile, Log: log})
	must(t, keys.Load(t.Context()))
	registry, tracer, hub := query.New(query.Config{Cluster: c, Log: log}), tracing.New("n1", "eu"), relay.NewHub(relay.HubConfig{})
	replicas := replica.New(replica.Config{Cluster: c, Registry: registry, Tracer: tracer, Hub: hub, Keys: keys, Log: log})
	rt := router.New(router.Config{Cluster: c, Registry: registry, Replicas: replicas, Keys: keys, Tracer: tracer, Hub: hub, Log: log})
	n := &node{Set: New(Config{Cluster: c, Replicas: replicas, Keys: keys, Router: rt, Log: log}), t: t}
	rt.SetPreSend(n.PreSend())
	n.change(directory.Change{Init: directory.Init{
		Apps:   []directory.App{{Name: "demo", Homes: []string{"eu"}, Open: true}},
		Nodes:  []directory.Node{{ID: "n1", Region: "eu", Addr: "127.0.0.1:1"}},
		Groups: []directory.Group{{ID: 1, Region: "eu", Voters: []string{"n1"}}},
	}})
	return n
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *node) change(c directory.Change) {
	state, err := n.cfg.Cluster.State().Apply(c)
	must(n.t, err)
	n.cfg.Cluster.SetCopy(cluster.Copy{State: state})
}

func (n *node) raiseLevel() {
	n.change(directory.Change{RaiseLevel: directory.LevelRaise{To: directory.LevelConsumers, Version: n.cfg.Cluster.State().Version()}})
	time.Sleep(time.Second)
}

// start runs the node until the test ends.
func (n *node) start() {
	host, err := consensus.Open(consensus.Config{
		Node: "n1", Dir: "data", FS: vfs.NewMem(), Machine: n.cfg.Replicas.NewMachine,
		Dial: func(context.Context, string, bool) (consensus.Stream, error) { return nil, errors.New("no peers") },
	})
	must(n.t, err)
	n.cfg.Replicas.Attach(host)
	var running sync.WaitGroup
	n.t.Cleanup(func() { running.Wait(); must(n.t, host.Close()) })
	must(n.t, host.Start(consensus.Group{ID: 1, Voters: []string{"n1"}, Preferred: true}))
	running.Go(func() { _ = n.cfg.Replicas.Run(n.t.Context()) })
	running.Go(func() { _ = n.Run(n.t.Context()) })
	time.Sleep(5 * time.Second)
}

func (n *node) message(text string) room.Command {
	n.sent++
	return room.Command{ID: lobby, User: "u", ClientMsgID: fmt.Sprint(n.sent), Kind: room.Message, Access: room.Open, Content: text}
}

func (n *node) publish(text string) {
	_, err := router.Await(n.t.Context(), func(done router.Done) { n.cfg.Router.Publish(n.message(text), n.cfg.Router.Generation(), done) })
	must(n.t, err)
}

func (n *node) backlogs(name string) []room.Owed {
	return Store{Replicas: n.cfg.Replicas, Name: name}.Backlogs(1, room.ID{}, 10)
}

func wantsAll(directory.App, *room.Command) bool { return true }

func TestNamedConsumersOnANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, received := newNode(t), make(chan string, 16)
		n.Add(Consumer{
			Name:  "bots",
			Wants: func(_ directory.App, c *room.Command) bool { return c.Content != "unwanted" },
			Handle: func(_ context.Context, b Batch) (uint64, error) { // one event per call
				received <- b.Events[0].Content
				return b.Events[0].Seq, nil
			},
		})
		n.Add(Consumer{Name: "push", Wants: wantsAll, Handle: func(context.Context, Batch) (uint64, error) { return 0, nil }})
		n.start()
		expect := func(want ...string) {
			t.Helper()
			time.Sleep(time.Second)
			var got []string
			for len(received) > 0 {
				got = append(got, <-received)
			}
			if !slices.Equal(got, want) {
				t.Errorf("received %q, want %q", got, want)
			}
		}

		n.publish("below the level")
		n.raiseLevel()
		n.publish("unwanted")
		expect()
		n.publish("message one")
		n.publish("two")
		expect("message one", "two")
		must(t, n.cfg.Replicas.Read(1, func(r consensus.Reader) {
			if stored := room.Read(r, lobby, 2, 1, 1<<20); strings.Contains(string(stored[0]), "message one") {
				t.Error("the event is stored as plaintext, so decryption is not tested")
			}
		}))

		time.Sleep(time.Minute)
		if bots, push := n.backlogs("bots"), n.backlogs("push"); len(bots) != 0 || len(push) != 1 || push[0].After != 1 {
			t.Errorf("bots has backlog %+v and push %+v", bots, push)
		}
		_, err := n.cfg.Router.ProposeNotify(t.Context(), 1, n.message("from the cluster"))
		must(t, err)
		expect("from the cluster")
	})
}

func TestAddRefusesInvalidConsumers(t *testing.T) {
	n := newNode(t)
	added := func(name string) (ok bool) {
		defer func() { ok = recover() == nil }()
		n.Add(Consumer{Name: name, Wants: wantsAll})
		return
	}
	longest := strings.Repeat("n", room.MaxConsumerNameBytes)
	if !added(longest) {
		t.Error("the longest valid name was refused")
	}
	for _, name := range []string{"", "a,b", "Bots", longest, longest + "n"} {
		if added(name) {
			t.Errorf("%q was added", name)
		}
	}
	for i := 2; i <= room.MaxConsumers+1; i++ {
		if ok := added(fmt.Sprint("c", i)); ok != (i <= room.MaxConsumers) {
			t.Errorf("consumer number %d: added = %v", i, ok)
		}
	}
}
