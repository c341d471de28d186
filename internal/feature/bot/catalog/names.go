package catalog

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A bot's name is a user ID, and whoever has that ID reads the bot's conversations. So a new bot does not get
// the ID of a person, and no person gets that of a bot, even after its deletion.

const (
	// maxFormerBots limits the reserved names of an app's deleted bots.
	maxFormerBots = 10_000
	// firstCopyTimeout is how long a new client waits for this node's first copy of its app's bots.
	firstCopyTimeout = 3 * time.Second
)

func (d *document) reserves(name string) bool {
	_, exists := findBot(d.Bots, name)
	_, existed := slices.BinarySearch(d.Former, name)
	return exists || existed
}

// Reserves reports whether a name is that of a bot, or of a deleted one. It takes no lock and does no I/O.
func (s *Service) Reserves(app, name string) bool {
	d, _ := s.stored.Get(app)
	return d.reserves(name)
}

// AwaitFirstCopy is edge.Config.AwaitBots. An outdated copy will do: it lacks only the newest bots, and the
// next one ends the sessions with their names.
func (s *Service) AwaitFirstCopy(app string) error {
	if app == directory.SystemApp || s.stored.Hash(app) != "" || !s.cfg.Store.Expects(app, valueName) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), firstCopyTimeout)
	defer cancel()
	if s.Ready(ctx, app) != nil {
		return wire.Errorf(wire.CodeUnavailable, "the bots of app %q have not reached this node yet", app).After(time.Second)
	}
	return nil
}

func (s *Service) endSessionsOfPeople(app string, previous, current document) {
	isNew := func(name string) bool { return !previous.reserves(name) }
	hasNewBot := slices.ContainsFunc(current.Bots, func(b admin.Bot) bool { return isNew(b.Name) })
	if hasNewBot || slices.ContainsFunc(current.Former, isNew) { // a restore can add deleted bots
		s.cfg.Recheck(app)
	}
}

// personalRecords are the collections that only a person has. A backend may give a bot a profile or rooms
// before it adds the bot.
var personalRecords = []string{
	room.RecordSignIns, room.RecordInvitation, room.RecordAccount, room.RecordEmail, room.RecordDevices,
}

// checkUnused refuses the ID of a person as the name of a new bot.
func (s *Service) checkUnused(ctx context.Context, app, name string) error {
	if err := s.Ready(ctx, app); err != nil || s.Reserves(app, name) {
		return err
	}
	used, err := s.isUsed(ctx, app, name)
	if used {
		return wire.Errorf(wire.CodeConflict, "app %q already has the user %q, whose conversations the bot would get: "+
			"choose another name or, if that user is no person, pass --take-over (take_over in the API and Terraform)",
			app, name)
	}
	return err
}

// isUsed reports whether a user has a recent direct conversation, a last-seen time or a personal record.
func (s *Service) isUsed(ctx context.Context, app, user string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	list := &wire.History{Folded: true, Newest: true, Linearizable: true}
	page, err := s.cfg.Router.Read(ctx, room.ID{App: app, Room: room.InboxID(user)}, list, wire.PageBytes)
	if err != nil || page.HeadSeq == 0 {
		return false, err
	}
	isDirect := func(e *wire.Event) bool {
		return e.GetDetail().GetConversation().GetAccess() == wire.Access_ACCESS_DIRECT
	}
	seen := page.GetSeen()
	if slices.ContainsFunc(page.Events, isDirect) || seen.GetLastMs() > 0 || seen.GetHidden() || seen.GetRoomsOnly() {
		return true, nil
	}
	for _, collection := range personalRecords {
		if records, err := s.cfg.Router.Records(ctx, app, user, collection, "", true); err != nil || len(records) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// remove deletes a bot, and keeps its name reserved unless it is released.
func (s *Service) remove(d *document, app, name string, release bool) (admin.BotInfo, error) {
	info := admin.BotInfo{Bot: admin.Bot{Name: name}}
	i, exists := findBot(d.Bots, name)
	if exists {
		info, d.Bots = describe(effective(d.Bots[i])), slices.Delete(d.Bots, i, i+1)
	}
	at, existed := slices.BinarySearch(d.Former, name)
	switch {
	case release && existed:
		d.Former = slices.Delete(d.Former, at, at+1)
	case !exists:
		return info, noBot(app, name)
	case release, existed, !s.cfg.Cluster.Supports(directory.LevelRelease08):
	case len(d.Former) >= maxFormerBots:
		return info, wire.Errorf(wire.CodeTooMany, "app %q reserves the names of %d deleted bots, which is the limit: "+
			"release one with %s", app, maxFormerBots, shellcmd.Format("edge-node bots delete %s NAME --release", app))
	default:
		d.Former = slices.Insert(d.Former, at, name)
	}
	return info, nil
}
