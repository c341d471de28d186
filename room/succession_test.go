package room

import (
	"reflect"
	"slices"
	"testing"
)

func TestRoomAppliesSuccessionOrNothing(t *testing.T) {
	about := func(k Kind, user string, role Role, until uint64) []Command {
		return []Command{{Kind: k, Detail: &Detail{Subject: user, Role: role, Until: until}}}
	}
	for name, c := range map[string]struct {
		before []Command
		choice Succession
		code   string
		owners []string
	}{
		"the named member":       {nil, Succession{"cid", 3}, "", []string{"cid"}},
		"nobody qualifies":       {nil, Succession{"", 3}, "", nil},
		"cid has joined since":   {nil, Succession{"", 2}, CodeConflict, []string{"ann"}},
		"no choice was made":     {nil, Succession{}, CodeConflict, []string{"ann"}},
		"muted since":            {about(Mute, "cid", 0, 9000), Succession{"cid", 3}, CodeConflict, []string{"ann"}},
		"the mute has ended":     {about(Mute, "cid", 0, 5), Succession{"cid", 3}, "", []string{"cid"}},
		"removed since":          {about(Kick, "cid", 0, 0), Succession{"cid", 3}, CodeConflict, []string{"ann"}},
		"another owner is there": {about(Appoint, "bea", Owner, 0), Succession{"cid", 3}, "", []string{"bea"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOptionsRoom(t)
			for _, command := range c.before {
				r.must("ann", command)
			}
			result := r.try("ann", Command{Kind: Leave, Options: AppointSuccessor, Succession: &c.choice})
			if code := codeOf(result.Refusal); code != c.code || !slices.Equal(r.owners(), c.owners) {
				t.Errorf("got %q and the owners %q, want %q and %q", code, r.owners(), c.code, c.owners)
			}
		})
	}
}

func TestRetryMayNameAnotherSuccessor(t *testing.T) {
	r := newOptionsRoom(t)
	leave := Command{Kind: Leave, ClientMsgID: "bye", Options: AppointSuccessor, Succession: &Succession{"cid", 3}}
	first := r.must("ann", leave)
	leave.Succession = new(Succession)
	if again := r.must("ann", leave); !again.Duplicate || again.Seq != first.Seq {
		t.Errorf("the retry gets %+v, want the ack %+v", again, first)
	}
}

// Logs of earlier releases must give the same rooms.
func TestWithoutSuccessionMutesAreIgnored(t *testing.T) {
	r := newOptionsRoom(t)
	r.must("ann", Command{Kind: Mute, Detail: &Detail{Subject: "bea", Until: 9000}})
	if r.must("ann", Command{Kind: Leave, Options: AppointSuccessor}); !slices.Equal(r.owners(), []string{"bea"}) {
		t.Errorf("the owners are %q", r.owners())
	}
}

func TestSuccessionEncoding(t *testing.T) {
	c := Command{
		ID: ID{"acme", "team"}, User: "ann", ClientMsgID: "1", Kind: Kick, Detail: &Detail{Subject: "bea"},
		Trace: "0123456789abcdef", Consumers: "bots", Options: AppointSuccessor, Succession: &Succession{"cid", 300},
	}
	b := c.Append(nil)
	got, err := DecodeCommand(b)
	if err != nil || !reflect.DeepEqual(got, c) || !AppointsSuccessor(b) || string(Trace(b)) != c.Trace {
		t.Errorf("got %+v, %v", got, err)
	}
	c.Detail = nil
	b = c.Append(nil)
	for n := range len(b) {
		if _, err := DecodeCommand(b[:n]); err == nil {
			t.Errorf("the first %d of %d bytes decode", n, len(b))
		}
	}
}
