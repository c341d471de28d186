package room

import (
	"strings"
	"testing"
)

func TestEveryRoomHasAHiddenCompanion(t *testing.T) {
	longest := DirectID(strings.Repeat("a", NameBytes), strings.Repeat("b", NameBytes))
	for _, name := range []string{"lobby", "eu/lobby", longest, ""} {
		id := ID{"a", Companion(name)}
		if parent, ok := CompanionOf(id.Room); !ok || parent != name || !NodesOnly(id.Room) {
			t.Errorf("the companion of %q belongs to %q, %v", name, parent, ok)
		}
		if parent, ok := CompanionOf(name); ok || parent != "" || NodesOnly(name) {
			t.Errorf("%q counts as a companion", name)
		}
		if err := id.Validate(); err != nil {
			t.Error(err)
		}
		g := newConsumerGroup(t, 1)
		g.apply(Command{ID: id, User: FunctionUser, ClientMsgID: "1", Kind: Message, Content: "state"})
		if news, upto, _ := Tell(g, parseJSON, id, Telling{}); len(news) != 0 || upto != 1 {
			t.Errorf("inboxes get %+v, up to event %d", news, upto)
		}
	}
}
