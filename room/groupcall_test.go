package room

import (
	"fmt"
	"strings"
)

// sendCall runs a transcript's line "keyed USER ID KEY [SEQ]": a call's message or, with SEQ, its edit.
func (s *fixture) sendCall(rest string) []string {
	w := append(strings.Fields(rest), "")
	c := Command{ID: s.id, User: w[0], ClientMsgID: w[1], Access: s.access, Placement: s.placement, Kind: Message}
	c.Content, c.Detail = w[2], &Detail{Key: w[2], Target: number(w[3])}
	if c.Detail.Target != 0 {
		c.Kind = Edit
	}
	return s.send(c)
}

// openCalls lists the group's open calls.
func (s *fixture) openCalls() (out []string) {
	for _, id := range OpenGroupCalls(s.store, 10) {
		out = append(out, fmt.Sprintf("group call %d in %s", OpenGroupCall(s.store, id), id.Room))
	}
	for _, id := range OpenCalls(s.store, 10) {
		out = append(out, fmt.Sprintf("call %d in %s", CallEvents(s.store, parseJSON, id, 0)[0].Seq, id.Room))
	}
	return out
}
