package directory

import "maps"

// Recovery identifies a recovery of a group with loss, by the epoch that it began.
type Recovery struct {
	Group uint32 `json:"group,omitzero"`
	Epoch uint64 `json:"epoch"`
}

// ConfirmedEpoch returns the epoch of a group's last recovery whose lost rooms have been searched for, or
// 0. After a later recovery, a room that seems not to exist may be in a group that is unreachable.
func (s *State) ConfirmedEpoch(group uint32) uint64 { return s.recoveries[group] }

func (s *State) confirmRecovery(r Recovery) *Refusal {
	switch _, exists := s.groups[r.Group]; {
	case s.level < LevelRelease05:
		return refuse(CodeBadRequest, "confirming a recovery needs feature level %d", LevelRelease05)
	case !exists && r.Group != 0:
		return refuse(CodeNotFound, "group %d not found", r.Group)
	case r.Epoch > s.recoveries[r.Group]:
		all := map[uint32]uint64{}
		maps.Copy(all, s.recoveries)
		all[r.Group], s.recoveries = r.Epoch, all
	}
	return nil
}
