package router

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestMergeChecksEachUser(t *testing.T) {
	runChain(t, func(c *testChain) {
		var sent []string
		finished := map[string]string{}
		step := Step{Name: "judge", Plan: func(cmd room.Command) (Plan, error) {
			plan := Plan{Command: cmd, Finished: func(err error) { finished[cmd.User] = wire.Code(err) }}
			switch cmd.User {
			case "refused":
				return plan, wire.Errorf(wire.CodeForbidden, "no")
			case "retry-only":
				plan.Command.Options = room.RetryOnly
			case "marked":
				plan.Command.Owed = true
			case "slow":
				plan.Wait = func(cmd room.Command) (room.Command, error) {
					time.Sleep(time.Second)
					return cmd, nil
				}
			}
			return plan, nil
		}}
		c.buildChain([]Step{step}, func(cmd room.Command, _ uint64, done Done) {
			sent = append(sent, cmd.Detail.Users...)
			done(&wire.Ack{Seq: 7, Skipped: []byte{1}}, nil) // the room knows that one is a member
		})
		join := room.Command{Kind: room.Join}.JoinOf("retry-only", "ann", "refused", "member", "slow", "marked", "bob")
		ack, err := Await(c.t.Context(), func(done Done) { c.chain.merge(roomSender{}, source{}, join, 0, done) })
		if err != nil || !slices.Equal(ack.Skipped, []byte{0, 2, 3, 5}) {
			t.Errorf("got %v, %v", ack, err)
		}
		if !slices.Equal(sent, []string{"ann", "member", "slow", "bob"}) {
			t.Errorf("the room has got %q", sent)
		}
		if len(finished) != 6 || finished["bob"] != "" || finished["member"] == "" {
			t.Errorf("the step has learned the outcomes %q", finished)
		}
	})
}
