package directory

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxUserHomes limits the homes of one app in the directory, including recently removed ones.
	MaxUserHomes = 8192
	// MaxHomesPerChange limits the users in one UserHomes.
	MaxHomesPerChange = 100
	// maxAllUserHomes limits the homes of all apps together.
	maxAllUserHomes = 3 * MaxUserHomes
	// maxFormerHomes limits the regions that a user's rooms have yet to leave.
	maxFormerHomes = 16
)

// UserHome places a user's inbox and direct conversations in a region. Since directory format 8.
type UserHome struct {
	// User is a hash of the user ID, because the directory's log is kept forever.
	User string `json:"user"`
	// Region is "" if the home was removed.
	Region string `json:"region,omitzero"`
	// At is when the home was chosen, in Unix milliseconds.
	At int64 `json:"at"`
}

// NewUserHome returns the home of a user, with the user ID hashed.
func NewUserHome(user, region string, at int64) UserHome {
	return UserHome{User: hashUser(user), Region: region, At: at}
}

// UserHomes is the change that sets homes. Since directory format 8.
type UserHomes struct {
	App   string     `json:"app"`
	Homes []UserHome `json:"homes"`
	// Force also replaces homes that were chosen later.
	Force bool `json:"force,omitzero"`
	// InInboxes, without Homes, makes [State.HomesInInboxes] true for good. It needs feature level 4.
	InInboxes bool `json:"in_inboxes,omitzero"`
}

// appHomes holds the homes and delegations of one app.
type appHomes struct {
	Users       map[string]homeRecord `json:"users,omitempty"`       // by UserHome.User
	Delegations []Delegation          `json:"delegations,omitempty"` // oldest first, without App and At
	Changed     uint64                `json:"changed,omitzero"`      // the placement version of the last new home or lock-out
	// Lost has the sites whose groups may lack redirects, with the placement version of their lock-out.
	Lost      map[string]uint64 `json:"lost,omitempty"`
	InInboxes bool              `json:"in_inboxes,omitzero"`
	// SignInSalt is that of the last SiteRemoval that applied to the app.
	SignInSalt string `json:"sign_in_salt,omitzero"`
}

type homeRecord struct {
	Region string   `json:"region,omitzero"`
	At     int64    `json:"at"`
	Since  uint64   `json:"since"`            // the placement version that set Region
	Former []string `json:"former,omitempty"` // earlier homes that may still hold rooms
	// Erased keeps the user's rooms where they are: one that moves could escape the erasure.
	Erased bool `json:"erased,omitzero"`
}

// UserHome returns the home of a user. Its Region is "" if the user has none.
func (s *State) UserHome(app, user string) UserHome {
	hash := hashUser(user)
	record := s.homes[app].Users[hash]
	return UserHome{hash, record.Region, record.At}
}

// UserHomes returns the homes of an app's users, sorted by hash.
func (s *State) UserHomes(app string) (homes []UserHome) {
	users := s.homes[app].Users
	for _, hash := range slices.Sorted(maps.Keys(users)) {
		if record := users[hash]; record.Region != "" {
			homes = append(homes, UserHome{hash, record.Region, record.At})
		}
	}
	return homes
}

// HasUserHomes reports whether a user of an app has a home, or had one recently.
func (s *State) HasUserHomes(app string) bool { return len(s.homes[app].Users) > 0 }

// FollowsHome reports whether a room moves when its users' homes change: it is the inbox or a direct
// conversation of a user who has a home, or had one recently.
func (s *State) FollowsHome(app, room string) bool {
	h := s.homeOf(app, room)
	return h.since > 0 && !h.erased
}

// WasHome reports whether a region is the home of one of a room's users, or a former one that their
// rooms have yet to leave.
func (s *State) WasHome(app, room, region string) bool {
	return slices.Contains(s.homeOf(app, room).all, region)
}

// roomHome is what the homes of a room's users mean for the room.
type roomHome struct {
	region string   // "" if they have no home, or two different ones
	since  uint64   // the last placement version that changed one of the homes; 0 = there are none
	all    []string // their present and former homes
	erased bool
}

func (s *State) homeOf(app, room string) (h roomHome) {
	users := s.homes[app].Users
	if len(users) == 0 {
		return h
	}
	for _, user := range usersOf(placedAs(room)) {
		record := users[hashUser(user)]
		h.since, h.erased, h.all = max(h.since, record.Since), h.erased || record.Erased, append(h.all, record.Former...)
		switch {
		case record.Region == "" || record.Region == h.region:
			continue
		case h.region == "":
			h.region = record.Region
		default:
			h.region = ""
		}
		h.all = append(h.all, record.Region)
	}
	return h
}

// usersOf returns the users in the ID of an inbox or a direct conversation (room.Parties), unless
// one is a system user.
func usersOf(room string) (users []string) {
	if user, ok := strings.CutPrefix(room, "inbox/"); ok {
		users = []string{user}
	} else if rest, ok := strings.CutPrefix(room, "dm/"); ok {
		length, both, _ := strings.Cut(rest, "/")
		if n, err := strconv.Atoi(length); err == nil && n > 0 && n < len(both) && both[n] == '/' {
			users = []string{both[:n], both[n+1:]}
		}
	}
	if slices.ContainsFunc(users, func(user string) bool { return strings.HasPrefix(user, SystemApp+"/") }) {
		return nil
	}
	return users
}

// locateIn is locateAt for a room whose users' home is a region. The home does not apply if it is
// "", or lacks groups of the class that the app's rules require.
func (s *State) locateIn(home, app, room string, placement uint64) (group uint32, from uint64, r *Refusal) {
	if home != "" {
		was, since := s.appAt(s.apps[app], placement)
		_, class := was.homes(room)
		group, from, r = s.groupIn(home, app+"\x00"+placedAs(room), class, placement)
		if from = max(from, since); r == nil {
			return group, from, nil
		}
	}
	group, since, r := s.locateAt(app, room, placement)
	return group, max(from, since), r
}

// CheckUserHome returns a *Refusal if a region cannot become the home of an app's users.
func (s *State) CheckUserHome(app, region string) error {
	if r := s.checkUserHome(app, region); r != nil {
		return r
	}
	return nil
}

func (s *State) checkUserHome(app, region string) *Refusal {
	switch _, exists := s.apps[app]; {
	case s.level < LevelLifecycle:
		return refuse(CodeBadRequest, "homes of users need feature level %d", LevelLifecycle)
	case !exists:
		return refuse(CodeNotFound, "app %q not found", app)
	case app == SystemApp:
		return refuse(CodeBadRequest, "the users of the system app %q cannot have a home", app)
	case region == "":
		return nil
	case len(s.regions[region].groups) == 0, region == GlobalRegion:
		return refuse(CodeNotFound, "invalid home %.140q: must be a site or region that has groups", region)
	case !s.Serves(region, app):
		return refuse(CodeNotFound, "site %q does not serve app %q", region, app)
	}
	return nil
}

func (s *State) setUserHomes(c UserHomes, erased bool) *Refusal {
	if c.InInboxes {
		return s.outgrowHomes(c)
	}
	if len(c.Homes) == 0 || len(c.Homes) > MaxHomesPerChange {
		return refuse(CodeBadRequest, "the change has %d homes: must have between 1 and %d", len(c.Homes), MaxHomesPerChange)
	}
	homes, users := s.homes[c.App], map[string]homeRecord{}
	maps.Copy(users, homes.Users)
	for _, h := range c.Homes {
		if r := first(checkName("user", h.User, len(hashUser(""))), s.checkUserHome(c.App, h.Region)); r != nil {
			return r
		}
		record, exists := users[h.User]
		if !exists && h.Region == "" || exists && !c.Force && h.At <= record.At {
			continue
		}
		if h.Region != record.Region {
			if record.Region != "" && !slices.Contains(record.Former, record.Region) {
				record.Former = append(slices.Clone(record.Former), record.Region)
			}
			record.Region, record.Since, homes.Changed = h.Region, s.placement+1, s.placement+1
		}
		if len(record.Former) > maxFormerHomes {
			return refuse(CodeTooMany, "the user's rooms have yet to leave %d earlier homes, which is the limit", maxFormerHomes)
		}
		record.At, record.Erased = h.At, erased
		users[h.User] = record
	}
	homes.Users, s.placement = users, max(s.placement, homes.Changed)
	s.setAppHomes(c.App, homes)
	if len(users) > MaxUserHomes || s.countHomes() > maxAllUserHomes {
		return refuse(CodeTooMany, "too many users have a home: the limit is %d in an app, and %d in all apps", MaxUserHomes, maxAllUserHomes)
	}
	return nil
}

// eraseUserHome removes the home of an erased user, unless a successor has chosen it since.
func (s *State) eraseUserHome(e Expelled) {
	if _, exists := s.homes[e.App].Users[e.User]; exists && e.Erasure {
		_ = s.setUserHomes(UserHomes{App: e.App, Homes: []UserHome{{User: e.User, At: e.Before + 1}}}, true) // the revocation counts in any case
	}
}

// setAppHomes stores the homes of an app. Empty maps become nil, as they are after a snapshot.
func (s *State) setAppHomes(app string, homes appHomes) {
	if len(homes.Users) == 0 {
		homes.Users = nil
	}
	all := map[string]appHomes{}
	maps.Copy(all, s.homes)
	if all[app] = homes; len(homes.Users)+len(homes.Delegations)+len(homes.Lost)+len(homes.SignInSalt) == 0 && !homes.InInboxes {
		delete(all, app)
	}
	if s.homes = all; len(all) == 0 {
		s.homes = nil
	}
}
