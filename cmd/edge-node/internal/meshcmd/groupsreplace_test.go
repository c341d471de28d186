package meshcmd

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// A replacement's reported progress never goes back. If the command ends early, its error says
// what the cluster does next.
func TestReplacementIsTold(t *testing.T) {
	var said bytes.Buffer
	r := &replacement{app: &app{&cli.App{Stderr: &said}}, group: "3", old: "b", new: "d"}
	plan := func(leader, voters, learners string, order ...string) admin.GroupPlan {
		return admin.GroupPlan{Group: 3, Leader: leader, Voters: strings.Fields(voters), Learners: strings.Fields(learners), Replace: order, Why: "for the reader of explain"}
	}
	paused, failed := plan("a", "a b c", "", "b", "d"), plan("a", "a b c", "d", "b", "d")
	paused.Paused, failed.Failed = true, "it is full"
	for _, tt := range []struct {
		plan   admin.GroupPlan
		leader string // that is known to have the order
		says   string
	}{
		{plan("a", "a b c", "", "b", "d"), "a", "d will replace b in group 3"},
		{paused, "a", "d will replace b in group 3; moves are paused: edge-node groups resume"},
		{plan("a", "a b c", "d", "b", "d"), "a", "d is catching up"},
		{plan("", "a b c", "d"), "a", "d is catching up; the group has no leader"},
		{plan("c", "a b c", "d"), "", "d is catching up"},
		{plan("c", "a b c", "d", "b", "d"), "c", ""},
		{failed, "a", "d is catching up; the last attempt failed: it is full"},
		{plan("a", "a b c d", "", "b", "d"), "a", "d is a voter; removing b"},
		{plan("a", "a b c", "d", "b", "d"), "a", ""},
	} {
		said.Reset()
		if err := r.observe(tt.plan); err != nil || r.leader != tt.leader {
			t.Errorf("after %+v the order is with %q, %v; want %q", tt.plan, r.leader, err, tt.leader)
		}
		if got := strings.TrimPrefix(strings.TrimSpace(said.String()), "edge-node: "); got != tt.says {
			t.Errorf("of %+v it says %q, want %q", tt.plan, got, tt.says)
		}
	}
	again := plan("a", "a b c d", "")
	again.Term = 2
	if err := r.observe(again); err != nil || r.leader != "" {
		t.Errorf("the leader lost the lead and has it again, without the order: %v, it is with %q", err, r.leader)
	}
	r.leader = "a"
	for _, order := range [][]string{nil, {"b", "e"}} {
		if err := r.observe(plan("a", "a b c d", "", order...)); err == nil || !strings.Contains(err.Error(), "was canceled") {
			t.Errorf("the leader that had the order has %q: %v", order, err)
		}
	}
	if got := r.unfinishedError(errors.New("timed out after 1s"), nil).Error(); got != "timed out after 1s: d has not replaced b in group 3 yet, but the move continues; "+
		`check it with "edge-node groups explain 3", or cancel it with "edge-node groups replace 3 --cancel"` {
		t.Errorf("late: %s", got)
	}
	r.leader = ""
	if got := r.unfinishedError(context.Canceled, wire.Errorf(wire.CodeUnavailable, "no leader")).Error(); got != "interrupted; last error: unavailable: no leader; "+
		`the cluster may not have received the request; check with "edge-node groups explain 3"` {
		t.Errorf("interrupted: %s", got)
	}
}
