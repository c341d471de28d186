package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/room"
)

// Plan says what the import of an export will do.
type Plan struct {
	Summary
	System string  `json:"system"`
	Users  []User  `json:"users"`
	Access []*Room `json:"access"`
	New    int     `json:"new_events"` // what the import will send
	// Missing has the messages that ExportOptions.DeleteMissing applies to, by room and seq.
	Missing []MissingMessage `json:"missing,omitempty"`
	// Invitations is for the caller to set; see Export.PlanInvitations.
	Invitations []Invitation `json:"invitations,omitempty"`
	losses
}

// losses counts what an import leaves out or changes, by description.
type losses struct {
	LeftOut map[string]int `json:"left_out"`
	Changed map[string]int `json:"changed"`
}

func (l losses) clone() losses { return losses{maps.Clone(l.LeftOut), maps.Clone(l.Changed)} }

func (l losses) add(leftOut, changed map[string]int) {
	for what, n := range leftOut {
		l.LeftOut[what] += n
	}
	for what, n := range changed {
		l.Changed[what] += n
	}
}

func (p *Plan) count(t tally) {
	p.New += t.events
	p.Missing = append(p.Missing, t.missing...)
	p.add(t.leftOut, t.changed)
}

// User is an account of the other system with its new ID.
type User struct {
	Old   string `json:"old"`
	New   string `json:"new"`
	Name  string `json:"name"`
	Email string `json:"email"`
}

// Room is the room that a channel becomes.
type Room struct {
	ID       string   `json:"room"`
	Public   bool     `json:"public"` // all users of the app can read it; otherwise only the members
	Direct   bool     `json:"direct"`
	Owner    string   `json:"owner,omitzero"`
	Members  []string `json:"members"` // sorted
	Messages int      `json:"messages"`
	Files    int      `json:"files"`

	channel *workspace.Channel
	title   string
	admins  []string // without the owner
	alone   tally    // of an import into a new room

	// Check sets these.
	exists   bool
	current  bool // the room lacks nothing
	present  int  // the export's events that need not be sent
	vanished bool // the export no longer has the channel
}

// Plan reads and validates the whole export, and sends nothing.
func (x *Export) Plan(ctx context.Context, opts ExportOptions) (_ *Plan, err error) {
	x.opts = opts
	if err := x.load(ctx); err != nil {
		return nil, err
	}
	x.plan = &Plan{System: x.system, Summary: Summary{Warnings: []string{}}}
	if err := x.planUsers(); err != nil {
		return nil, err
	}
	if err := x.planRooms(ctx); err != nil {
		return nil, err
	}
	if len(x.rooms) == 0 {
		return nil, errors.New("the export has no channels and no messages")
	}
	x.addWarnings()
	return x.plan, nil
}

// planRooms converts all channels as if their rooms were new. Check repeats it if the cluster changes IDs or users.
func (x *Export) planRooms(ctx context.Context) error {
	x.begin("validating")
	w, p, taken := x.workspace, x.plan, map[string]bool{}
	x.rooms, x.planned = nil, losses{w.LeftOut, w.Changed}.clone()
	for _, key := range slices.Sorted(maps.Keys(w.Channels)) {
		r := x.planRoom(w.Channels[key], taken)
		if r.channel.Kind == workspace.Conversation && r.channel.Len() == 0 {
			x.planned.LeftOut["conversations without messages"]++
			continue
		}
		if r.ID == "" || slices.ContainsFunc(r.Members, func(id string) bool { return x.erased[id] }) {
			x.planned.LeftOut["deleted rooms, and direct conversations with erased users"]++
			continue
		}
		c := x.newConverter(r, stored.New(x.system), discard)
		if err := c.run(ctx); err != nil {
			return fmt.Errorf("room %.200q: %w", r.ID, err)
		}
		if c.events == 0 {
			x.planned.add(c.leftOut, c.changed)
			continue
		}
		r.Messages, r.Files, r.alone = c.messages, c.attached, c.tally
		x.rooms, taken[r.ID] = append(x.rooms, r), true
	}
	p.losses, p.New, p.Users = x.planned.clone(), 0, nil
	for _, r := range x.rooms {
		p.count(r.alone)
	}
	p.Rooms, p.Events, p.Access = len(x.rooms), p.New, x.rooms
	for _, key := range slices.Sorted(maps.Keys(w.Users)) {
		p.Users = append(p.Users, User{key, x.users.ID(key), displayName(w.Users[key]), w.Users[key].Email})
	}
	return nil
}

func (x *Export) planUsers() (err error) {
	users := x.workspace.Users
	if x.users, err = x.opts.Users.Apply(x.system, users); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(users)) {
		id := x.users.ID(key)
		probe := client.Message{Room: "room", ID: "id", Kind: client.KindMessage, ActAs: id}
		if err = probe.Check(x.opts.App); room.OfMesh(id) {
			err = errors.New("the ID is reserved for nodes")
		}
		if err != nil {
			return fmt.Errorf("the user %.80q cannot become %.80q; choose another ID with --users: %w", key, id, err)
		}
	}
	return x.checkMapped()
}

// checkMapped refuses a mapping with which the team would not find its history. Authors cannot be corrected.
func (x *Export) checkMapped() error {
	people, unmapped := 0, 0
	for key, u := range x.workspace.Users {
		if u.Deactivated || u.Bot || u.Username == "" {
			continue
		}
		people++
		if x.users.IsPlaceholder(x.users.ID(key)) {
			unmapped++
		}
	}
	switch {
	case x.opts.Users.By == usermap.ByEmail && 2*unmapped > people:
		return fmt.Errorf("the export has no email address for %d of %s, who would not find their history: use --user-id username, or list them in --users", unmapped, cli.Plural(people, "user"))
	case people > 0 && unmapped == people:
		return errors.New("the table of --users matches no active user, so nobody would find their history: its column old needs the export's usernames, email addresses or IDs")
	}
	return nil
}

// namedID returns the room ID for a channel's name, and whether a channel can have it.
func (x *Export) namedID(name string) (string, bool) {
	id := norm.NFC.String(x.opts.RoomPrefix + name)
	reserved := strings.HasPrefix(id, "dm/") || strings.HasPrefix(id, room.InboxID(""))
	return id, !reserved && (room.ID{App: x.opts.App, Room: id}).Validate() == nil
}

// derivedID returns the room ID of a channel that cannot have its name.
func (x *Export) derivedID(key string) string {
	return fmt.Sprintf("%s%s-%.8x", x.opts.RoomPrefix, x.system, digestOf(key))
}

// isDerivedID reports whether derivedID can return an ID.
func (x *Export) isDerivedID(id string) bool {
	digits, found := strings.CutPrefix(id, x.opts.RoomPrefix+x.system+"-")
	return found && len(id) == len(x.derivedID("")) && strings.Trim(digits, "0123456789abcdef") == ""
}

// planRoom decides a room's ID and readers. Only the export's member lists grant access: an author may have left.
func (x *Export) planRoom(c *workspace.Channel, taken map[string]bool) *Room {
	named, usable := x.namedID(c.Name)
	r := &Room{ID: named, Public: c.Kind == workspace.Public && !x.opts.Private, channel: c, title: c.Title}
	if c.Kind == workspace.Conversation {
		if len(c.Members) == 2 {
			if id := room.DirectID(x.users.ID(c.Members[0]), x.users.ID(c.Members[1])); !taken[id] {
				return &Room{ID: id, Direct: true, Members: room.Parties(id), channel: c}
			}
		}
		var names []string
		for _, key := range c.Members {
			if !x.erased[x.users.ID(key)] {
				names = append(names, displayName(x.workspace.Users[key]))
			}
		}
		r.title = strings.Join(names, ", ")
	}
	if id, ok := x.placed[c]; ok {
		r.ID = id
	} else if c.Kind == workspace.Conversation || !usable || taken[r.ID] {
		r.ID = x.derivedID(c.Key)
	}
	var regular []string
	for _, key := range c.Members {
		u, id := x.workspace.Users[key], x.users.ID(key)
		switch {
		case x.erased[id]:
			continue
		case u.Deactivated:
			x.planned.LeftOut["memberships of deactivated users"]++
			continue
		case u.Bot || u.Guest || u.Username == "":
		case slices.Contains(c.Admins, key):
			r.admins = append(r.admins, id)
		default:
			regular = append(regular, id)
		}
		r.Members = append(r.Members, id)
	}
	if len(r.Members) == 0 { // a room needs a creator
		x.planned.Changed["channels without known members get a placeholder as their only member"]++
		r.Members = []string{x.users.ID(nobody)}
	}
	r.Owner = slices.Concat(r.admins, regular, r.Members)[0]
	r.admins = r.admins[min(1, len(r.admins)):]
	slices.Sort(r.Members)
	return r
}

// warn sorts names, and adds a warning unless there are none.
func (x *Export) warn(names []string, noun, text string) {
	if slices.Sort(names); len(names) > 0 {
		x.plan.Warnings = append(x.plan.Warnings, fmt.Sprintf("%s, such as %.80q: %s", cli.Plural(len(names), noun), names[0], text))
	}
}

func (x *Export) addWarnings() {
	x.warn(x.workspace.Unlisted, "unlisted folder", "the export names no members, so nobody can read these rooms until you add some; rooms of an earlier import close and keep theirs")
	x.warn(x.users.Unmapped, "unmapped user", "they get placeholder IDs and will not find their history; list them in --users")
	x.warn(x.users.Unused, "unused table row", "the export has no such user")
	x.warn(slices.Collect(maps.Keys(x.guests())), "guest", "they become external users, who see only their own channels")
}

func displayName(u *workspace.User) string {
	return cmp.Or(strings.Join(strings.Fields(u.Name), " "), u.Username, u.Key)
}
