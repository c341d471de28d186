//go:build e2e

package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const countingFunction = `
export async function onMessage(message, ctx) {
  const count = ((await ctx.state.get('count')) ?? 0) + 1
  await ctx.state.set('count', count)
  if (message.content === '/count') await ctx.send('count ' + count)
}`

func deploySource(t testing.TB, operator admin.Caller, app, name, source string) {
	t.Helper()
	args := admin.DeployFunctionArgs{App: app, Name: name, Spec: admin.FunctionSpec{Filename: name + ".js", Source: []byte(source)}}
	if _, err := admin.Deploy(t.Context(), operator, args); err != nil {
		t.Fatal(err)
	}
}

// groupOfRoom returns the group that holds a room, once it has a leader.
func (j *judged) groupOfRoom(name string) (group admin.GroupInfo) {
	j.t.Helper()
	waitFor(j.t, "leader of the room", func() bool {
		rooms, _ := admin.Rooms.Call(j.t.Context(), j.clients[0], admin.RoomsArgs{}) // a node may be down
		groups, _ := cli.ListGroups(j.t.Context(), j.admin)
		for _, r := range rooms {
			for _, g := range groups {
				if r.Room == name && r.Group == g.ID {
					group = g
				}
			}
		}
		return group.Leader != ""
	})
	return group
}

// disturbRoom kills the leader of a room, or moves the room to another region.
func (j *judged) disturbRoom(name, fault string) {
	group := j.groupOfRoom(name)
	if fault == "kill" {
		j.strike(j.t, os.Kill, group.Leader)
		j.back(j.t)
		return
	}
	output(j.t, j.home, "", "rooms", "move", name, "--to", map[string]string{"fra": "iad", "iad": "sin", "sin": "fra"}[group.Region])
}

// Each answer of a counting function equals the number of messages up to its question, while the
// room's leaders are killed and the room is moved.
func TestFunctionCountsThroughKillsAndAMove(t *testing.T) {
	// Not parallel: the function worker has a low priority, and other tests' nodes would starve it.
	j := judgedMesh(t)
	deploySource(t, j.admin, cli.DevApp, "counter", countingFunction)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	follow, err := j.clients[0].Follow(ctx, "lobby", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer follow.Close()
	var want []string // the answers that are due
	messages, answers := 0, 0
	readUntil := func(done func(last client.Event) bool) {
		t.Helper()
		for {
			e, err := follow.Next(ctx)
			switch {
			case err != nil:
				t.Fatalf("after %d messages and %d answers: %v", messages, answers, err)
			case strings.HasPrefix(e.User, "starling/function/"):
				if answers >= len(want) || e.Content != want[answers] {
					t.Fatalf("answer %d is %q, and the questions were %q", answers, e.Content, want)
				}
				answers++
			case e.Kind == client.KindMessage:
				if messages++; e.Content == "/count" {
					want = append(want, fmt.Sprint("count ", messages))
				}
			}
			if done(e) {
				return
			}
		}
	}
	moreAnswers := func() {
		goal := len(want) + 10
		readUntil(func(client.Event) bool { return answers >= goal })
	}
	sending, stop := context.WithCancel(ctx)
	var senders sync.WaitGroup
	defer senders.Wait()
	defer stop()
	for _, c := range j.clients {
		senders.Go(func() {
			for i := 0; sending.Err() == nil; i++ {
				if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: []string{"hello", "hi", "/count"}[i%3]}); err != nil {
					t.Errorf("send %d: %v", i, err)
					return
				}
				passes(sending, 50*time.Millisecond)
			}
		})
	}
	for _, fault := range []string{"kill", "move", "kill"} {
		moreAnswers()
		j.disturbRoom("lobby", fault)
	}
	moreAnswers()
	stop()
	senders.Wait()
	last, err := j.clients[0].Publish(ctx, client.Message{Room: "lobby", Content: "/count"})
	if err != nil {
		t.Fatal(err)
	}
	readUntil(func(e client.Event) bool { return e.Seq > last.Seq && answers == len(want) })
	t.Logf("%d messages and %d answers; the last is %q", messages, answers, want[answers-1])
}
