package router

import (
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestWaitingSendEndsWithItsApp(t *testing.T) {
	state, err := directory.New(geo.Rank).Apply(directory.Change{Init: directory.Init{
		Apps: []directory.App{{Name: "shop", Homes: []string{"eu"}}}, Nodes: []directory.Node{{ID: "n", Region: "eu", Addr: "n:1"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	for ended, want := range map[string]string{"other": wire.CodeExists, "shop": wire.CodeNotFound} {
		rt := Router{cfg: Config{Cluster: cluster.New(cluster.Config{}), Tasks: new(tasks.Group)}}
		rt.cfg.Cluster.SetCopy(cluster.Copy{State: state})
		rt.cfg.Tasks.Start(t.Context())
		slow := Step{Plan: func(c room.Command) (Plan, error) {
			return Plan{Command: c, Wait: func(c room.Command) (room.Command, error) {
				rt.cfg.Cluster.EndApp(ended)
				return c, nil
			}}, nil
		}}
		rt.buildChain([]Step{slow}, func(_ room.Command, _ uint64, done Done) { done(nil, wire.Errorf(wire.CodeExists, "reached the room")) })
		_, err := Await(t.Context(), func(done Done) { rt.Publish(room.Command{ID: room.ID{App: "shop", Room: "board"}}, 0, done) })
		if wire.Code(err) != want {
			t.Errorf("app %s ends while a send of shop waits: got %v, want %s", ended, err, want)
		}
	}
}
