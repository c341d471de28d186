package room

import "slices"

// mlsFacts is the part of a store that the rules for end-to-end encrypted rooms need.
type mlsFacts interface {
	mlsGroup() MLSGroup
	revokedDevices() revokedDevices
	groupEpoch() uint64
}

func (f *facts) mlsGroup() MLSGroup             { return MLSOf(f.s, f.room.id) }
func (f *facts) revokedDevices() revokedDevices { return loadRevoked(f.s, f.room.id) }
func (f *facts) groupEpoch() uint64             { return f.m.currentEpoch(f.s) }

// admitCommit checks that the sender of a Commit may send one, and applies one that encrypts a direct
// conversation. Muted members may commit, because a new device needs that to read.
func (s *State) admitCommit(me *actor) *Refusal {
	if me.revokesDevices() {
		return nil
	}
	r := s.checkRole(me, Commit)
	isReport := me.Detail != nil && me.Detail.Target != 0 // it limits a receipt, which a block does not stop
	if r == nil && s.Access == Direct && !isReport {
		r = s.checkMuted(me) // a block
	}
	switch {
	case r != nil || !me.encryptsDirect():
		return r
	case s.Encrypted:
		return refuse(CodeExists, "room %s is already encrypted", me.ID.Room)
	case s.Access != Direct:
		return refuse(CodeConflict, "room %s already exists without encryption, and cannot be converted", me.ID.Room)
	case me.Detail == nil && s.hasHadMessages(me.facts):
		return refuse(CodeConflict, "direct room %s already has unencrypted messages: convert it instead of creating it", me.ID.Room)
	}
	s.Encrypted = true
	return nil
}

// hasHadMessages also finds imported messages, which are not counted. It assumes that a long history has some.
func (s *State) hasHadMessages(f Facts) bool {
	if s.Head > min(s.Uncounted, RangeEvents) {
		return true
	}
	for seq := range s.Head {
		if e, _ := f.Said(seq + 1); e.Kind.isMessage() {
			return true
		}
	}
	return false
}

// checkEncrypted checks a command that has MLS data or goes to an encrypted room. It runs after
// applyRules, so that it reveals nothing to outsiders.
func (s *State) checkEncrypted(c *Command, f Facts) *Refusal {
	refusePlain := func(what string) *Refusal {
		return refuse(CodeEncrypted, "room %s is end-to-end encrypted, and does not allow %s", c.ID.Room, what)
	}
	switch {
	case c.replay, c.revokesDevices(): // a replay has another epoch, and messages without their data
		return nil
	case !s.Encrypted:
		return refuse(CodeConflict, "room %s is not end-to-end encrypted", c.ID.Room)
	case c.Detail.Imported():
		return refusePlain("imports")
	case c.Detail.mls() != nil:
		return s.checkMLS(c, f)
	case c.Kind == Commit && c.Detail != nil && c.Detail.Upto > s.Head:
		return refuse(CodeNotFound, "message %d not found in %s", c.Detail.Upto, c.ID.Room)
	case c.Kind == Edit && (c.Detail.CallState(c.Kind) != "" || c.Detail.Stream.IsEnd()): // it began before the encryption
		return nil
	case c.Detail.CallState(c.Kind) != "":
		return refusePlain("calls")
	case c.Kind.isMessage(), c.Kind == Edit, (c.Kind == Join || c.Kind == Leave) && c.Type+c.Content != "":
		return refusePlain("plain text: use a client with encryption")
	case c.Detail.visibility() == VisibilityAll, s.Access == Group && !s.HidesHistory:
		return refusePlain("new members to read its history")
	}
	return nil
}

// checkMLS checks a device's message, edit or commit against the room's MLS group.
func (s *State) checkMLS(c *Command, f Facts) *Refusal {
	stored, ok := f.(mlsFacts)
	if !ok {
		return refuse(CodeBadRequest, "only a Machine can apply an encrypted %v", c.Kind)
	}
	x, g, epoch := c.Detail.MLS, stored.mlsGroup(), s.Epoch+stored.groupEpoch()
	switch active := g.isActive(c.User, x.Device); {
	case !active && stored.revokedDevices().has(c.User, x.Device):
		return refuse(CodeForbidden, "device %s of %s was revoked", x.Device, c.User)
	case x.Generation != g.Generation || x.Epoch != epoch:
		return refuse(CodeStaleGeneration, "room %s is at generation %d in epoch %d, not at %d in epoch %d", c.ID.Room, g.Generation, epoch, x.Generation, x.Epoch)
	case g.Epoch != epoch && !x.Restart:
		return refuse(CodeStaleGeneration, "room %s is new or was restored, and needs a reset", c.ID.Room)
	case !active && !x.addsSender(c.User):
		return refuse(CodeStaleGeneration, "device %s of %s must first join %s", x.Device, c.User, c.ID.Room)
	case c.Kind == Commit:
		return s.checkDeviceChanges(c, &g, stored.revokedDevices(), f)
	case slices.ContainsFunc(g.Devices, func(device MLSDevice) bool { return device.Pending }):
		return refuse(CodeStaleGeneration, "room %s has devices that a commit must remove first", c.ID.Room)
	}
	return nil
}

// checkDeviceChanges checks the devices that a commit adds and removes. It changes g.
func (s *State) checkDeviceChanges(c *Command, g *MLSGroup, revoked revokedDevices, f Facts) *Refusal {
	x := c.Detail.MLS
	for _, id := range x.Removed {
		if user := g.userOf(id); user == "" || id == x.Device && user != c.User {
			return refuse(CodeConflict, "device %s is not in %s, or belongs to another user", id, c.ID.Room)
		}
	}
	for _, device := range x.Added {
		switch replaced := x.Restart || slices.Contains(x.Removed, device.ID); {
		case !replaced && g.userOf(device.ID) != "":
			return refuse(CodeConflict, "device %s is already in %s", device.ID, c.ID.Room)
		case !s.mayHaveDevices(s.standing(c.ID, device.User, f.Standing), f):
			return refuse(CodeStaleGeneration, "device %s cannot be added: %s is not a member of %s", device.ID, device.User, c.ID.Room)
		case revoked.has(device.User, device.ID):
			return refuse(CodeStaleGeneration, "device %s cannot be added: it was revoked", device.ID)
		}
	}
	if g.applyCommit(s.Head+1, x); len(g.Devices) > MaxMLSDevices {
		return refuse(CodeTooMany, "room %s would have %d devices, the limit is %d", c.ID.Room, len(g.Devices), MaxMLSDevices)
	}
	return nil
}
