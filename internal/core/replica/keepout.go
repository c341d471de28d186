package replica

import (
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A room refuses a command only once it is in the Raft log, and so on the disks of all replicas. The
// leader therefore checks first for text that must not be there, which a sender with an outdated view
// of the room cannot do.

// textRules says which of these checks a directory state needs, so that other clusters pay nothing.
type textRules struct {
	state           *directory.State
	residency, e2ee bool
}

func (r *Replicas) currentTextRules() *textRules {
	state := r.cfg.Cluster.State()
	rules := r.textRules.Load()
	if rules == nil || rules.state != state {
		usesE2EE := slices.ContainsFunc(state.Apps(), func(a directory.App) bool { return a.E2EEUsed })
		rules = &textRules{state, residency.InUse(state), usesE2EE}
		r.textRules.Store(rules)
	}
	return rules
}

// keepTextOut returns the command to propose in place of one whose text may not be stored in a group,
// or an error. It returns other commands unchanged.
func (r *Replicas) keepTextOut(group uint32, command []byte) ([]byte, error) {
	if err := r.checkLifted(group, command); err != nil {
		return nil, err
	}
	rules := r.currentTextRules()
	if !rules.residency && !rules.e2ee || !r.leads(group) {
		return command, nil
	}
	c, err := room.DecodeCommand(command)
	if err != nil || c.Kind >= room.Claim || !hasContent(&c) { // the group refuses an invalid command
		return command, nil
	}
	app, _ := rules.state.App(c.ID.App)
	if !rules.residency && !app.E2EEUsed {
		return command, nil
	}
	var state room.State
	var exists, moved bool
	var target uint32
	_ = r.Read(group, func(reader consensus.Reader) { // after an error, the proposal fails too
		if state, exists = room.Load(reader, c.ID); !exists {
			target, moved = room.Moved(reader, c.ID)
		}
	})
	switch {
	case moved && !residency.MayStore(rules.state, target, residency.Group(rules.state, group)):
		redirect := wire.Errorf(wire.CodeMoved, "room %s is in group %d", c.ID.Room, target)
		redirect.Group = target
		return nil, redirect
	case state.Encrypted && isPlainMessage(&c):
		return withoutText(c)
	}
	return command, nil
}

func hasContent(c *room.Command) bool {
	if c.Content != "" || c.Kind == room.React {
		return true
	}
	d := c.Detail
	return d != nil && (d.Metadata+d.Attachments != "" || d.Stream != nil && d.Stream.Reasoning != "")
}

// isPlainMessage reports whether an encrypted room allows no content in a command.
func isPlainMessage(c *room.Command) bool {
	if c.UsesE2EE() || c.Detail.CallState(c.Kind) != "" {
		return false
	}
	return slices.Contains([]room.Kind{room.Message, room.Action, room.Edit, room.Join, room.Leave}, c.Kind)
}

// withoutText returns a plain message with a placeholder for its content. The room still answers it,
// so that an outsider learns nothing, and a retry from before a conversion gets its first ack.
func withoutText(c room.Command) ([]byte, error) {
	switch d := c.Detail; {
	case d != nil && d.Stream != nil: // the room would accept the end of a stream
		return nil, cluster.RoomEncrypted(c.ID, "streamed messages")
	case d != nil && c.Kind == room.Edit:
		c.Detail = &room.Detail{Target: d.Target}
	default:
		c.Detail = nil
	}
	c.Type, c.Content = "", room.EncryptedContent
	c.Options |= room.Rewritten
	return c.Append(nil), nil
}

// checkLifted keeps text out of the log of a group that has lost its residency policy. The group has no
// rooms, but a sender with an outdated location may still address it.
func (r *Replicas) checkLifted(group uint32, command []byte) error {
	if g, _ := r.cfg.Cluster.State().Group(group); !g.Lifted() {
		return nil
	}
	c, err := room.DecodeCommand(command)
	if isMaintenance := c.Kind >= room.Claim && c.Kind != room.Adopt; err != nil || isMaintenance {
		return err
	}
	var state room.State
	_ = r.Read(group, func(reader consensus.Reader) { state, _ = room.Load(reader, c.ID) })
	if state.Deleted {
		return cluster.RoomDeleted(c.ID)
	}
	return wire.Errorf(wire.CodeStale, "room %q is not in group %d, whose region is closed", c.ID.Room, group)
}
