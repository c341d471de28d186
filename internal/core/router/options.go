package router

import (
	"crypto/rand"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// SupportsOptions reports whether every replica understands room.Options.
func (rt *Router) SupportsOptions() bool { return rt.cfg.Cluster.Supports(directory.LevelConsumers) }

// addSalt gives a command a new random salt, once every replica supports that. It runs just before
// the proposal, so that no hook, function or pending send has a copy.
func (rt *Router) addSalt(c *room.Command) {
	if c.NeedsSalt() && rt.cfg.Cluster.Supports(directory.LevelLifecycle) {
		var salt [room.SaltBytes]byte
		_, _ = rand.Read(salt[:]) // it never fails
		c.Salt = string(salt[:])
	}
}

// askForImportTime makes the room record when it stores imported history, once every replica supports that.
func (rt *Router) askForImportTime(c *room.Command) {
	if c.Detail.Imported() && rt.cfg.Cluster.Supports(directory.LevelRelease05) {
		d := *c.Detail
		d.ImportedAt, c.Detail = 1, &d
	}
}

// restrictDirect keeps a user from starting a direct conversation that the app reserves for its backend.
func (rt *Router) restrictDirect(c *room.Command) {
	isDirect := strings.HasPrefix(c.ID.Room, directory.DirectPrefix)
	if isDirect && c.Kind < room.Claim && !FromBackend(c) && rt.cfg.Cluster.Reserved(c.ID) {
		*c = c.IfStarted()
	}
}

// setOptions selects the current rules for a client's command, or the older ones while the
// feature level is lower. Imported history is stored exactly as it is described.
func (rt *Router) setOptions(c *room.Command) {
	switch c.Kind {
	case room.React:
		c.Options |= room.MergeReaction
	case room.Leave, room.Kick, room.Ban, room.Appoint:
		c.Options |= room.AppointSuccessor
	}
	if c.Options != 0 && (c.Detail.Imported() || !rt.SupportsOptions()) {
		c.Options = 0
	}
}
