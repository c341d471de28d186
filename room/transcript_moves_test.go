package room

import (
	"cmp"
	"strconv"
	"testing"
)

// internalCommand parses a transcript command of a node-only kind.
func (s *fixture) internalCommand(t *testing.T, verb string, args []string) Command {
	if verb == "deliver" {
		return deliverCommand(s.id, args)
	}
	var n [2]uint64
	for i, arg := range args {
		n[i], _ = strconv.ParseUint(arg, 10, 64)
	}
	switch verb {
	case "clear":
		return RemoveApp(s.id.App)
	case "claim":
		return Command{ID: s.id, Kind: Claim, Placement: s.placement}
	case "elsewhere":
		return Command{ID: s.id, Kind: Elsewhere, Placement: s.placement, Group: uint32(n[0])}
	case "redirect":
		return UpdateRedirect(s.id, uint32(n[0]), uint32(n[1]))
	case "renew":
		return Command{ID: s.id, Kind: Renew, Placement: n[0]}
	case "depart":
		return Command{ID: s.id, Kind: Depart, Group: uint32(n[0])}
	case "forget-here":
		return Command{ID: s.id, Kind: Forget}
	case "remove":
		return Command{ID: s.id, Kind: Remove}
	}
	from := s.groups[uint32(n[0])].store
	state, phase, _ := find(from, s.id)
	if verb == "arrive" {
		if left, ok := Left(from, s.id); ok {
			state = left
		}
		state.Epoch = max(n[1], state.Epoch)
		return Arrival(s.id, state)
	}
	if phase == arriving {
		t.Fatal("the room is still arriving in the source group")
	}
	here, _, _ := find(s.store, s.id)
	p := Part{ID: s.id, Access: state.Access, Stay: state.Stay, After: here.Head}
	for _, b := range Read(from, s.id, p.After, int(cmp.Or(n[1], 100)), 1<<20) {
		p.Events = append(p.Events, decodeJSON(t, b))
	}
	c, _ := p.Command()
	return c
}
