package router

import (
	"cmp"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

var errNotLeader = wire.Errorf(wire.CodeNotLeader, "no leader")

// shopCommand is a command of the backend "shop" on behalf of a user.
func shopCommand(scope origin.Scope, attempt uint32, user, content string) room.Command {
	caller := &origin.Caller{Origin: origin.Origin{Scope: scope, Attempt: attempt}, Peer: &relay.Peer{User: "shop", ActAs: true}}
	return room.Command{User: user, Sender: "shop", Caller: caller, Content: content}
}

func (c *testChain) submitPending(cmd room.Command) {
	c.publishPending(cmd, c.Generation(), func(_ *wire.Ack, err error) {
		c.resultsMu.Lock()
		defer c.resultsMu.Unlock()
		c.outcomes = append(c.outcomes, cmd.Content+":"+cmp.Or(wire.Code(err), "ok"))
	})
}

// Another session keeps its place in the queue, and a late failure spares the next attempt.
func TestFailureEndsWithItsAttempt(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, errNotLeader)}, "2": {Wait: c.wait(time.Minute, nil)}}.step())
		session := origin.NewScope()
		c.submit(shopCommand(session, 0, "ann", "1"))
		c.submit(shopCommand(session, 0, "bob", "2"))
		c.submit(shopCommand(origin.NewScope(), 0, "ann", "other"))
		c.after(time.Second, "", "1:not_leader")
		c.submit(shopCommand(session, 1, "ann", "resent"))
		c.after(time.Minute, "other resent", "2:out_of_order other:ok resent:ok")
		if c.after(failureRetention, "", ""); c.chain.queueCount.Load() != 0 {
			c.t.Error("a queue is left")
		}
	})
}

func TestFailedPendingSendStopsItsSessionAndPendingSends(t *testing.T) {
	runChain(t, func(c *testChain) {
		c.use(plans{"1": {Wait: c.wait(time.Second, errNotLeader)}}.step())
		session := origin.NewScope()
		c.submitPending(shopCommand(session, 0, "ann", "1"))
		c.submit(shopCommand(session, 1, "bob", "2"))
		c.submitPending(shopCommand(origin.NewScope(), 0, "cy", "3"))
		c.submit(shopCommand(origin.NewScope(), 0, "shop", "kick"))
		c.after(time.Second, "kick", "1:not_leader 2:out_of_order 3:out_of_order kick:ok")
	})
}

func TestUnstoredSendDivertsOnlyItsAttempt(t *testing.T) {
	rt := Router{unstored: map[unstoredKey]int{}}
	session := origin.NewScope()
	alice := func() room.Command {
		return room.Command{User: "alice", Caller: &origin.Caller{Origin: origin.Origin{Scope: origin.NewScope()}, Peer: &relay.Peer{User: "alice"}}}
	}
	for _, c := range []room.Command{shopCommand(session, 0, "ann", ""), alice()} {
		rt.countUnstored(unstoredKeyOf(&c), 1)
	}
	for name, x := range map[string]struct {
		command room.Command
		want    bool
	}{
		"the same attempt":       {shopCommand(session, 0, "bob", ""), true},
		"the next attempt":       {shopCommand(session, 1, "bob", ""), false},
		"another session":        {shopCommand(origin.NewScope(), 0, "bob", ""), false},
		"a user's other session": {alice(), true},
	} {
		if got := rt.followsUnstored(&x.command); got != x.want {
			t.Errorf("%s: diverted is %v", name, got)
		}
	}
}
