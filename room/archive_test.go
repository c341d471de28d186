package room

import (
	"strings"
	"testing"
)

// sendChannelSetting runs the transcript commands for settings that a node completes:
//
//	archive USER ID [VALUE]          without a value, it reopens the room
//	if-private USER ID NAME [VALUE]
func (s *fixture) sendChannelSetting(verb, rest string) []string {
	w := append(strings.Fields(rest), "", "")
	c := Command{ID: s.id, User: w[0], ClientMsgID: w[1], Access: s.access, Kind: Set}
	if verb == "if-private" {
		c.Detail, c.Content = &Detail{Key: w[2]}, w[3]
		return s.send(c.IfPrivate())
	}
	c.Detail, c.Content = &Detail{Key: SettingArchived}, w[2]
	if _, err := c.ResolveArchive(); err != nil {
		return []string{"refused " + err.Error()}
	}
	return s.send(c)
}

func TestArchivedRoomEndsStreams(t *testing.T) {
	s := newFixture()
	s.do(t, "create ann 1 members")
	stream := func(id string, kind Kind, target uint64, state Stream) string {
		detail := &Detail{Target: target, Stream: &state}
		return s.send(Command{ID: s.id, User: "ann", ClientMsgID: id, Kind: kind, Detail: detail})[0]
	}
	if got := stream("2", Message, 0, Stream{State: StreamOpen}); !strings.HasPrefix(got, "seq 2") {
		t.Fatal(got)
	}
	s.do(t, "archive ann 3 true")
	if MayConverse(s.store, s.id, "ann", s.now) {
		t.Error("the owner may still converse, so bots, uploads and appends would go on")
	}
	if got := stream("4", Edit, 2, Stream{State: StreamOpen, Restart: true, Attempt: 1}); !strings.Contains(got, "archived") {
		t.Errorf("a restart: %s", got)
	}
	if got := stream("5", Edit, 2, Stream{State: StreamCancelled}); !strings.HasPrefix(got, "seq 4") {
		t.Errorf("the end: %s", got)
	}
}

func TestOnlyArchivingSetsRole(t *testing.T) {
	for name, c := range map[string]Command{
		"another setting": {Content: "x", Detail: &Detail{Key: "title", Role: Admin}},
		"another role":    {Content: ArchivedValue, Detail: &Detail{Key: SettingArchived, Role: Member}},
		"no value":        {Detail: &Detail{Key: SettingArchived, Role: Admin}},
	} {
		c.ID, c.User, c.ClientMsgID, c.Kind = ID{"acme", "lobby"}, "ann", "1", Set
		if c.Validate() == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}
