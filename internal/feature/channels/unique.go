package channels

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The rooms themselves say which names are in use, so a deletion, a move, an import or a restore has no
// registry to keep in step. A command that gives a public channel a new name locks that name (lock.go), asks
// every group for it, and holds the lock until its outcome is known.

const (
	// namingTimeout limits the check of one command. It covers an election.
	namingTimeout = 10 * time.Second
	// maxNamesakes is how many channels of one name a group returns. Two would show that another has it.
	maxNamesakes = 10
)

// joiners are the characters that do not end a word.
var joiners = strings.NewReplacer("'", "", "’", "", "‘", "", "ʼ", "", "`", "", "\u200b", "")

// digest identifies the names that count as the same. As in a #name in the web chat, punctuation only
// separates words. It is a hash, so that a check takes no title out of the regions that may have it.
func (p *position) digest() string {
	words := strings.FieldsFunc(joiners.Replace(p.name), func(r rune) bool {
		return r != '_' && !unicode.In(r, unicode.Letter, unicode.Mark, unicode.Number)
	})
	if len(words) == 0 {
		words = []string{p.name}
	}
	sum := sha256.Sum256([]byte(strings.Join(words, "-")))
	return hex.EncodeToString(sum[:16])
}

// A naming is the check of one command.
type naming struct {
	*Service
	lock  *nameLock // nil unless the command holds one
	taken error     // the refusal, unless the command turns out to be the retry of a committed one
}

// check is the command's router.WaitFunc.
func (n *naming) check(c room.Command, previous *turn) (room.Command, error) {
	ctx, cancel := context.WithTimeout(retry.ForClient(n.cfg.Tasks.Context()), namingTimeout)
	defer cancel()
	if err := previous.await(ctx); err != nil {
		return c, err
	}
	if c.Kind == room.Set {
		return n.checkSetting(ctx, c)
	}
	if n.turns.exists(c.ID) {
		return c, nil
	}
	var head *wire.Page
	err := error(errCutOff)
	if !n.cfg.Router.RoomCutOff(c.ID) {
		err = retries.Do(ctx, func() (err error) {
			head, err = n.cfg.Router.Read(ctx, c.ID, &wire.History{Limit: router.HeadOnly, User: c.User}, 0)
			return err
		})
	}
	switch {
	case err == nil && head.HeadSeq > 0: // the command creates nothing
		return c, nil
	case err == nil:
		return n.claim(ctx, c, "")
	case c.Kind == room.Create:
		return c, n.unchecked(c.ID.App, err)
	case err == errCutOff: // the router decides what happens to a send that cannot arrive
		c.Access = room.Members
		return c, nil
	}
	return c, err
}

// checkSetting claims the name that a room has after a Set, if that is new among the public channels.
// What it reads may be outdated when the room applies the command, so it passes a private room on only
// with room.Command.IfPrivate.
func (n *naming) checkSetting(ctx context.Context, c room.Command) (room.Command, error) {
	reader := c.User
	if c.Rank == room.Owner {
		reader = ""
	}
	shown, err := n.cfg.ShowRoom(ctx, c.ID, "", reader)
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
		return c.IfPrivate(), nil
	}
	if err != nil {
		return c, err
	}
	settings := map[string]string{}
	for _, setting := range shown.Settings {
		settings[setting.Name] = setting.Value
	}
	before, oldName := rulesOf(shown.Access, settings), positionOf(c.ID.Room, settings[settingTitle])
	settings[c.Detail.Key] = c.Content
	after, newName := rulesOf(shown.Access, settings), positionOf(c.ID.Room, settings[settingTitle])
	allowed := shown.Self == nil || max(c.Rank, roleNamed(shown.Self.Role)) >= before.Needs(room.Set)
	switch {
	case !after.Public(), !allowed: // a user who may not rename learns of no name
		return c.IfPrivate(), nil
	case before.Public() && oldName.digest() == newName.digest(): // also if it is a duplicate already
		return c, nil
	}
	return n.claim(ctx, c, settings[settingTitle])
}

// rulesOf returns as much of a room's state as decides who reads it, joins it and changes its settings.
func rulesOf(access string, settings map[string]string) *room.State {
	state := &room.State{Access: room.Open}
	for state.Access < room.Inbox && state.Access.String() != access {
		state.Access++
	}
	state.Least[room.Reading] = roleNamed(settings[settingRead])
	state.Least[room.Join] = roleNamed(settings[settingJoin])
	state.Least[room.Set] = roleNamed(settings["needs.set"])
	return state
}

// roleNamed returns 0 for any text but the name of a role.
func roleNamed(name string) room.Role {
	for role := room.Banned; role <= room.Owner; role++ {
		if role.String() == name {
			return role
		}
	}
	return 0
}

// claim locks a name for a command, and refuses the command if another public channel has that name.
func (n *naming) claim(ctx context.Context, c room.Command, title string) (_ room.Command, err error) {
	name := positionOf(c.ID.Room, title)
	args := peerop.ChannelsArgs{
		App: c.ID.App, Region: n.cfg.Cluster.Region, Query: name.digest(), Limit: maxNamesakes, Exact: true, Digest: true,
	}
	// A limited site can write to no shared record, and sees only what its own users may see.
	site, _ := n.cfg.Cluster.State().Site(n.cfg.Cluster.Region)
	if site.Limited {
		args.Reader = c.User
	}
	groups, offline := n.cfg.Cluster.GroupsOf(args.App), n.cfg.Offline()
	if offline { // a site must keep working, at the risk of a duplicate
		groups = slices.DeleteFunc(slices.Clone(groups), n.cfg.Router.GroupCutOff)
	}
	if !site.Limited && !offline {
		n.lock, err = n.lockName(ctx, &c, args.Query)
	}
	taken := false
	if err == nil {
		taken, err = n.isTaken(ctx, groups, args, c.ID.Room)
	}
	if err != nil {
		return c, n.unchecked(c.ID.App, err)
	}
	if !taken {
		return c, nil
	}
	n.taken = wire.Errorf(wire.CodeConflict, "another public channel has the name %.140q: choose a different one", name.name).
		WithReason(wire.ReasonNameTaken)
	if c.Kind != room.Set {
		return c, n.taken
	}
	c.Options = room.RetryOnly
	return c, nil
}

// unchecked returns a refusal that is not retryable: a client's retries would leave its user waiting for the
// end of the outage, and hold back their later sends.
func (n *naming) unchecked(app string, cause error) error {
	n.cfg.Log.Debug("cannot check the name of a channel", "app", app, "err", cause)
	if e := wire.AsError(cause); !e.Retryable && !e.Unknown() {
		return cause
	}
	const text = "cannot check that the channel's name is free, because node %s does not reach all of the cluster: retry later"
	e := wire.Errorf(wire.CodeUnavailable, text, n.cfg.Cluster.Node).WithReason(wire.ReasonNameUnchecked)
	e.Retryable = false
	return e
}

// isTaken reports whether a public channel of the groups, other than own, has a name.
func (s *Service) isTaken(ctx context.Context, groups []uint32, args peerop.ChannelsArgs, own string) (bool, error) {
	pages := make([]peerop.FoundChannels, len(groups))
	var calls sync.WaitGroup
	for i, group := range groups {
		calls.Go(func() { pages[i] = s.findNamesakes(ctx, group, args) })
	}
	calls.Wait()
	var err error
	for _, page := range pages {
		if slices.ContainsFunc(page.Channels, func(c admin.Channel) bool { return c.Room != own }) {
			return true, nil
		}
		if page.Incomplete {
			err = errCutOff
		}
	}
	return false, err
}

// findNamesakes asks one group. A site or a region that is offline must not stop everyone else from naming
// channels, so the copy of its group stands in. A group without a copy is left out, at the risk of a duplicate.
// The lock has shown that the fault is not this node's.
func (s *Service) findNamesakes(ctx context.Context, group uint32, args peerop.ChannelsArgs) peerop.FoundChannels {
	found := s.askGroup(ctx, group, args)
	if !found.Incomplete {
		return found
	}
	ofSite := s.cfg.Cluster.RemoteSite(group) != ""
	if !ofSite && !s.cfg.Router.GroupCutOff(group) { // a rename during the read, or a slow election
		return s.askGroup(ctx, group, args)
	}
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	args.Group, args.Browse = group, true
	found, _ = s.askCopy(ctx, args)
	found.Incomplete = false
	return found
}
