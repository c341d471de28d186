package simcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// MoveTo retries a room move until it succeeds or fails permanently.
func (s *Story) MoveTo(room, region string) (is starling.RoomMove, err error) {
	args := []string{"demo", room, region}
	for deadline := time.Now().Add(OpenWithin); ; time.Sleep(50 * time.Millisecond) {
		if n := s.First(); n != nil {
			var answer []byte
			if answer, err = n.Operate(s.T.Context(), "rooms.move", args...); err == nil {
				OK(s.T, json.Unmarshal(answer, &is))
				if is.Moved {
					return is, nil
				}
				args = append(args[:3], fmt.Sprint(is.From))
			}
		}
		if time.Now().After(deadline) || err != nil && !wire.AsError(err).Retryable {
			return is, err
		}
	}
}

// Move migrates a room to a node's region and waits for completion.
func Move(room string, to Who) Act {
	return func(s *Story) {
		region := s.regionOf(to(s)[0])
		is, err := s.MoveTo(room, region)
		if err != nil || !is.Moved {
			s.T.Errorf("seed %d: %s does not move to %s: %+v, %v", s.Seed, room, region, is, err)
		}
		s.T.Logf("%s moved to %s: %d events, senders waited %d ms", room, region, is.Of, is.PausedMs)
	}
}

func (s *Story) regionOf(node string) string {
	return s.Peers[slices.IndexFunc(s.Peers, func(p starling.Peer) bool { return p.ID == node })].Region
}

// Travelling is a three-region mesh that drops a migrating room's arrivals while lost is set.
type Travelling struct {
	*Story
	Lost  atomic.Bool
	Alice *client.Client
}

// Travel is TravelAtLevel without a limit on the feature level.
func Travel(t *testing.T, play func(w *Travelling)) {
	t.Helper()
	TravelAtLevel(t, 0, play)
}

// TravelAtLevel is travel with a limit on the feature level.
func TravelAtLevel(t *testing.T, maxLevel int, play func(w *Travelling)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &Travelling{Story: &Story{World: NewWorld(t, "fra", "iad", "sin")}}
		w.Survive = geo.SurviveNode // one node per region: groups stay in their home region
		w.MaxFeatureLevel = maxLevel
		w.Before = func(n *NodeSetup) { n.DropArrival = w.Lost.Load }
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		w.Alice = w.Dial("alice", 0)
		w.Say(w.Alice, "~fra/lobby", "hello", 3)
		play(w)
		_ = w.Alice.Close()
		w.StopAll()
	})
}

func (w *Travelling) Moves(room, region string) (is starling.RoomMove) {
	w.T.Helper()
	is, err := w.MoveTo(room, region)
	if err != nil || !is.Moved || w.Group(is.To) != region {
		w.T.Errorf("%s does not move to %s: %+v, %v", room, region, is, err)
	}
	return is
}

// GoesOn checks that a room's next message gets the next seq.
func (w *Travelling) GoesOn(room string, seq uint64) {
	w.T.Helper()
	ctx, cancel := context.WithTimeout(w.T.Context(), OpenWithin)
	defer cancel()
	if a, err := w.Alice.Publish(ctx, client.Message{Room: room, Content: "and now?"}); err != nil || a.Seq != seq {
		w.T.Errorf("message %d of %s: %+v, %v", seq, room, a, err)
	}
}

// Group returns the region of a group.
func (w *Travelling) Group(id uint32) string {
	g, _ := w.Nodes["fra-1"].Node.Directory().Group(id)
	return g.Region
}
