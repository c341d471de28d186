package profile

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// maxScans limits the scans that a node runs at once.
const maxScans = 4

// spareCandidates is how many more users than a page a scan takes from an index, because it may reject some.
const spareCandidates = 64

var inboxPrefix = room.InboxID("")

// guestID matches the IDs that nodes give to guests.
var guestID = regexp.MustCompile(`^guest-[a-z2-7]{26}$`)

// scanHere handles peerop.ScanUsers.
func (s *Service) scanHere(ctx context.Context, _ relay.Peer, a peerop.ScanUsersArgs) (found peerop.ScannedUsers, err error) {
	if a.Scan.Recent {
		if err := s.cfg.Replicas.CheckRecent(a.Group); err != nil {
			return found, err
		}
	}
	if len(a.Scan.Names) > 0 {
		return s.namedHere(ctx, a)
	}
	return scanParts(a.Scan, func(scan peerop.UserScan) (peerop.ScannedUsers, error) {
		a.Scan = scan
		return s.scanPart(ctx, a)
	})
}

// scanParts runs a scan, and the one that follows it if UserScan.ThenOthers applies. Both together
// return at most a page. The second has enough users, because the page takes all those of the first.
func scanParts(
	scan peerop.UserScan, run func(peerop.UserScan) (peerop.ScannedUsers, error),
) (peerop.ScannedUsers, error) {
	found, err := run(scan)
	if err != nil || !scan.ThenOthers || found.Upto != "" || len(found.Users) >= scan.Limit {
		return found, err
	}
	scan.ByPrefix, scan.After, scan.Limit = false, "", scan.Limit-len(found.Users)
	if others, err := run(scan); err == nil { // or else the caller asks for them, and gets the error
		found.Others = &others
	}
	return found, nil
}

// scanPart scans the local replica for one part of a list.
func (s *Service) scanPart(ctx context.Context, a peerop.ScanUsersArgs) (_ peerop.ScannedUsers, err error) {
	var x *scanner
	x = newScanner(a.App, a.Scan, func(r consensus.Reader, user string, wanted func(name string) bool) (admin.Profile, bool, error) {
		suspended := s.cfg.Revocations.Suspended(a.App, user)
		if suspended && a.Scan.OmitSuspended || !suspended && a.Scan.OmitActive {
			return admin.Profile{}, false, nil
		}
		stored, restricted, err := s.readRecord(r, inboxOf(a.App, user), cmp.Or(x.departed[user], a.Group), a.Region)
		if !wanted(stored.name()) {
			return admin.Profile{}, false, err
		}
		if !room.InboxInUse(r, replica.DecodeEvent, inboxOf(a.App, user)) {
			return admin.Profile{}, false, err
		}
		profile := s.viewAt(r, a.App, user, &stored, restricted)
		profile.Deactivated = suspended
		return profile, true, err
	})
	x.found.Incomplete = s.cfg.Replicas.Host().Fresh(a.Group).IsZero() // the replica may be empty
	if x.wantsIndex() {
		s.indexes.use(ctx, appGroup{a.App, a.Group}, x.narrow)
	}
	busy := s.scans.run(ctx, a.App, "user searches", func() {
		for more := true; more && err == nil; err = cmp.Or(err, ctx.Err()) { // no read stays open for long
			err = s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) { more = x.step(r) })
		}
	})
	return x.found, cmp.Or(busy, err)
}

// readFunc returns a user's profile if its name is wanted. With an error, the profile has only the ID.
type readFunc func(r consensus.Reader, user string, wanted func(name string) bool) (_ admin.Profile, ok bool, _ error)

// scanner is the state of one scan.
type scanner struct {
	app     string
	scan    peerop.UserScan // After and Budget advance
	read    readFunc
	matcher matcher
	found   peerop.ScannedUsers

	// If indexed is set, the scan examines only the candidates.
	indexed    bool
	candidates []string

	departed map[string]uint32 // the new groups of users' inboxes, as of the current step
}

func newScanner(app string, scan peerop.UserScan, read readFunc) *scanner {
	return &scanner{app: app, scan: scan, read: read, matcher: newMatcher(scan.Query)}
}

// wantsIndex reports whether the scan is more than a short range of keys.
func (x *scanner) wantsIndex() bool { return !x.scan.ByPrefix || skipsUUIDs(x.scan.Query) }

// narrow takes the users to examine from an index, if there is one. The store still decides who matches.
func (x *scanner) narrow(from *index) {
	if x.indexed = from != nil; !x.indexed {
		return
	}
	scan := &x.scan
	scan.Budget = min(scan.Budget, scan.Limit+spareCandidates)
	if scan.ByPrefix {
		x.candidates = from.plainIDs(scan.Query, scan.After, scan.Budget+1)
	} else {
		x.candidates = from.find(x.matcher, scan.Query, scan.After, scan.Budget+1)
	}
}

// noteDeparted finds the users whose inbox has just left the group; see [replica.Departed].
func (x *scanner) noteDeparted(r consensus.Reader) {
	x.departed = map[string]uint32{}
	for _, t := range replica.Departed(r, x.app) {
		if user, isInbox := strings.CutPrefix(t.ID.Room, inboxPrefix); isInbox && user > x.scan.After {
			x.departed[user] = t.To
		}
	}
}

// next returns the next users to examine.
func (x *scanner) next(r consensus.Reader) (users []string) {
	scan := &x.scan
	switch batch := max(min(scan.Budget, replica.ScanPage), 1); {
	case x.indexed:
		return x.withDeparted(x.candidates, false)
	case scan.ByPrefix:
		return x.withDeparted(usersAfter(r, x.app, scan.Query, scan.After, min(batch, scan.Limit+1)), true)
	default:
		return x.withDeparted(usersAfter(r, x.app, "", scan.After, batch), true)
	}
}

// withDeparted adds the departed users to a sorted batch. If the scan continues, those who sort after
// the batch are left for a later one.
func (x *scanner) withDeparted(batch []string, continues bool) []string {
	users := slices.Clone(batch)
	for user := range x.departed {
		comesLater := continues && len(batch) > 0 && user > batch[len(batch)-1]
		if !comesLater && x.scan.ByPrefix == beginsID(user, x.scan.Query) {
			users = append(users, user)
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// step examines the next inboxes, and reports whether the scan goes on.
func (x *scanner) step(r consensus.Reader) (more bool) {
	x.noteDeparted(r)
	scan, users := &x.scan, x.next(r)
	for _, user := range users {
		if len(x.found.Users) >= scan.Limit || scan.Budget <= 0 {
			x.found.Upto = scan.After
			return false
		}
		scan.After = user
		scan.Budget--
		if p, ok := x.examine(r, user); ok && x.isCurrent(r, user) {
			x.found.Users = append(x.found.Users, p)
		}
	}
	return len(users) > 0 && !x.indexed
}

// isCurrent reports whether a user still has an inbox, which an index may not know.
func (x *scanner) isCurrent(r consensus.Reader, user string) bool {
	return !x.indexed || x.departed[user] != 0 || hasRoom(r, inboxOf(x.app, user))
}

// usersAfter returns about limit users with an inbox, whose IDs have a prefix and sort after the given one.
func usersAfter(r consensus.Reader, app, prefix, after string, limit int) (users []string) {
	if after < prefix { // List begins behind a room, and the prefix may be a whole ID
		if after = prefix; hasRoom(r, inboxOf(app, prefix)) {
			users = append(users, prefix)
		}
	}
	for _, inbox := range room.List(r, app, room.InboxID(after), limit) {
		if user, ok := strings.CutPrefix(inbox.ID.Room, inboxPrefix); ok && strings.HasPrefix(user, prefix) {
			users = append(users, user)
		}
	}
	return users
}

func hasRoom(r consensus.Reader, id room.ID) bool {
	_, exists := room.Load(r, id)
	return exists
}

// examine returns a user's profile if the user belongs in the result.
func (x *scanner) examine(r consensus.Reader, user string) (admin.Profile, bool) {
	scan := &x.scan
	if room.OfMesh(user) || scan.ByPrefix != beginsID(user, scan.Query) {
		return admin.Profile{}, false
	}
	if !scan.Guests && (guestID.MatchString(user) || strings.HasPrefix(user, admin.WebhookUserPrefix)) {
		return admin.Profile{}, false
	}
	p, ok, err := x.read(r, user, func(name string) bool { return scan.ByPrefix || x.matcher.matches(user, name) })
	x.found.Incomplete = x.found.Incomplete || err != nil
	return p, ok
}
