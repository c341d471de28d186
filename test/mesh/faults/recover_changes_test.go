package faults_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/room"
)

// syd-1 has seen only the first half of the lost changes, and the operator makes one before either returns.
func TestReturningNodesRepeatLostChanges(t *testing.T) {
	for _, order := range [][]string{{"fra-1", "syd-1"}, {"syd-1", "fra-1"}} {
		t.Run(order[0]+" first", func(t *testing.T) {
			simcluster.WithCopies(t, "fra iad sin syd", func(t *testing.T, w *simcluster.World) {
				w.BeginLoss()
				issuer := directory.AppIssuer{App: "demo", Issuer: directory.Issuer{URL: simcluster.ProviderURL, KeySet: simcluster.ProviderKeys, Audiences: []string{"chat"}}}
				set := func(now, was directory.Settings) {
					w.MustChange(directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: now, Was: was}})
				}
				w.MustChange(directory.Change{PutIssuer: issuer})
				set(directory.Settings{Guests: true}, directory.Settings{})
				time.Sleep(2 * time.Second)
				w.Stop("syd-1")
				time.Sleep(10 * time.Second)
				w.MustChange(directory.Change{DeleteIssuer: directory.AppIssuer{App: "demo", Issuer: directory.Issuer{URL: simcluster.ProviderURL}}})
				set(directory.Settings{}, directory.Settings{Guests: true})
				set(directory.Settings{EditS: 5, KeepS: 7200, KeepMessages: 9, Quota: directory.Quota{Sends: 50, Stored: 60}}, directory.Settings{})
				w.AddKey("demo", "added")
				w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: "eu/*", Homes: []string{"fra"}}}})
				w.MustChange(directory.Change{SetHomes: directory.UserHomes{App: "demo", Homes: []directory.UserHome{directory.NewUserHome("mira", "iad", 1)}}})
				w.MustChange(directory.Change{Reconcile: directory.Pause})
				before := w.First().Directory()

				w.RecoverFromSin(true)
				set(directory.Settings{KeepS: 3600, Quota: directory.Quota{Sends: 70}}, directory.Settings{})
				recovered, _ := w.Nodes["sin-1"].Node.Directory().App("demo")
				recovered.RecallS = 8
				w.MustChange(directory.Change{PutApp: recovered})
				for _, node := range order {
					w.Start(node)
					time.Sleep(20 * time.Second)
				}
				want, _ := before.App("demo")
				want.KeepS, want.Quota.Sends, want.RecallS = 3600, 70, 8
				want.KeepMessages = 0 // a shorter retention is not repeated
				for id, n := range w.Nodes {
					after := n.Node.Directory()
					if got, _ := after.App("demo"); !reflect.DeepEqual(got, want) || !after.Paused() || len(after.UserHomes("demo")) != 1 {
						t.Errorf("%s has %+v, want %+v; paused: %v; homes: %v", id, got, want, after.Paused(), after.UserHomes("demo"))
					}
				}
			})
		})
	}
}

// sendWithin returns the seq of a message, or 0 if the room has not taken it in time.
func sendWithin(w *simcluster.World, limit time.Duration, node int, name, text string) uint64 {
	c := w.Dial("alice", node)
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), limit)
	defer cancel()
	ack, _ := c.Publish(ctx, client.Message{Room: name, Content: text})
	return ack.Seq
}

func TestNewRoomsWaitAfterRecovery(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		sendWithin(w, time.Minute, 2, "~sin/old", "before")
		w.RecoverFromSin(true)
		expect := func(name string, want uint64) {
			t.Helper()
			if got := sendWithin(w, 20*time.Second, 2, name, "after"); got != want {
				t.Errorf("a send to %s got seq %d, want %d", name, got, want)
			}
		}
		expect("~sin/old", 2)
		w.Stop("sin-1")
		w.Start("sin-1")
		time.Sleep(10 * time.Second)
		expect("~sin/new", 0)
		for _, want := range [][]uint32{{0}, {}} {
			if got := simcluster.OperateFirst(w, admin.ConfirmLoss, admin.NoArgs{}); !slices.Equal(got, want) {
				t.Errorf("rooms were waiting for groups %v, want %v", got, want)
			}
		}
		expect("~sin/newer", 1)
	})
}

// lossWorld makes random changes while sin-1 is away, and remembers what they must leave behind.
type lossWorld struct {
	*simcluster.World
	random *rand.Rand
	sent   map[string][]string // the acknowledged texts by room
	ended  []func(node int) bool
}

func (w *lossWorld) send(node int, name string, limit time.Duration) {
	if text := fmt.Sprint(w.random.Uint64()); sendWithin(w.World, limit, node, name, text) > 0 {
		w.sent[name] = append(w.sent[name], text)
	}
}

func (w *lossWorld) refuses(key edge.Key, user string) func(int) bool {
	return func(node int) bool {
		status := w.StatusFor(key, edge.Claims{User: user}, node, "GetProfiles", "{}")
		return status == http.StatusUnauthorized || status == http.StatusForbidden
	}
}

func (w *lossWorld) act(i int) {
	name, region := fmt.Sprint("n", i), []string{"fra", "iad"}[w.random.IntN(2)]
	switch w.random.IntN(4) {
	case 0:
		w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", First: true, Rule: directory.Rule{Pattern: name, Homes: []string{region}}}})
		w.send(0, name, time.Minute)
	case 1:
		w.MustChange(directory.Change{SetHomes: directory.UserHomes{App: "demo", Homes: []directory.UserHome{directory.NewUserHome(name, region, 1)}}})
		w.send(0, room.DirectID("alice", name), time.Minute)
	case 2:
		w.SetSuspended(name, true)
		w.ended = append(w.ended, w.refuses(w.Key, name))
	case 3:
		key := w.AddKey("demo", name)
		w.MustChange(directory.Change{DeleteKey: directory.AppKey{App: "demo", Key: directory.Key{ID: name}}})
		w.ended = append(w.ended, w.refuses(key, "bob"))
	}
}

// The directory is recovered from a node that has missed random changes. The other nodes return in
// random order, some without their copy of it, while a client keeps sending to all rooms.
func TestRandomDirectoryLoss(t *testing.T) {
	t.Parallel()
	for round := range simcluster.Rounds(3, 60) {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			random := rand.New(rand.NewPCG(testseed.Get(t), round))
			simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, world *simcluster.World) {
				w := &lossWorld{World: world, random: random, sent: map[string][]string{}}
				w.BeginLoss()
				w.MustChange(directory.Change{PutRule: directory.AppRule{App: "demo", Rule: directory.Rule{Pattern: room.RevocationsRoom, Homes: []string{"fra"}}}})
				for i := range 12 {
					w.act(i)
				}
				w.RecoverFromSin(true)
				for i, index := range random.Perm(2) {
					for _, name := range slices.Sorted(maps.Keys(w.sent)) {
						w.send(2, name, 2*time.Second)
					}
					if i == 0 && random.IntN(2) == 0 {
						w.LoseDirectoryCopy(w.Peers[index].ID)
					}
					w.Start(w.Peers[index].ID)
					time.Sleep(time.Duration(random.IntN(20_000)) * time.Millisecond)
				}
				time.Sleep(time.Minute)
				w.check()
			})
		})
	}
}

func (w *lossWorld) check() {
	for node, p := range w.Peers {
		for i, ended := range w.ended {
			if !ended(node) {
				w.T.Errorf("access %d has returned at %s", i, p.ID)
			}
		}
		for name, texts := range w.sent {
			// A send that was given up may have been committed too.
			got := w.Nodes[p.ID].Node.ContentsOf(w.T, room.ID{App: "demo", Room: name})
			if got = slices.DeleteFunc(got, func(text string) bool { return !slices.Contains(texts, text) }); !slices.Equal(got, texts) {
				w.T.Errorf("%s has %v at %s, want %v", name, got, p.ID, texts)
			}
		}
	}
}
