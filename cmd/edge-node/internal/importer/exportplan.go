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
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/room"
)

// Plan says what the import of an export will do.
type Plan struct {
	Summary
	System  string         `json:"system"`
	Users   []User         `json:"users"`
	Access  []*Room        `json:"access"`
	LeftOut map[string]int `json:"left_out"`
	Changed map[string]int `json:"changed"`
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
}

// Plan reads and validates the whole export, and sends nothing.
func (x *Export) Plan(ctx context.Context, opts ExportOptions) (_ *Plan, err error) {
	x.opts = opts
	if err := x.load(ctx); err != nil {
		return nil, err
	}
	w := x.workspace
	p := &Plan{System: x.system, LeftOut: w.LeftOut, Changed: w.Changed}
	if err := x.planUsers(p); err != nil {
		return nil, err
	}
	x.begin("validating")
	taken := map[string]bool{}
	for _, key := range slices.Sorted(maps.Keys(w.Channels)) {
		r := x.planRoom(w.Channels[key], taken)
		c := x.newConverter(r, func(*event, []workspace.File) error { p.Events++; return nil })
		c.leftOut, c.changed = w.LeftOut, w.Changed
		if r.channel.Kind == workspace.Conversation && r.channel.Len() == 0 {
			w.LeftOut["conversations without messages"]++
			continue
		}
		if err := c.run(ctx); err != nil {
			return nil, fmt.Errorf("room %.200q: %w", r.ID, err)
		}
		if r.Messages, r.Files = c.messages, c.files; c.model.state.Head > 0 {
			x.rooms, taken[r.ID] = append(x.rooms, r), true
		}
	}
	if len(x.rooms) == 0 {
		return nil, errors.New("the export has no channels and no messages")
	}
	p.Rooms, p.Access = len(x.rooms), x.rooms
	p.Warnings = x.warnings()
	return p, nil
}

func (x *Export) planUsers(p *Plan) (err error) {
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
		p.Users = append(p.Users, User{key, id, displayName(users[key]), users[key].Email})
	}
	return nil
}

// planRoom decides a room's ID and readers. Only the export's member lists grant access: an author may have left.
func (x *Export) planRoom(c *workspace.Channel, taken map[string]bool) *Room {
	r := &Room{ID: norm.NFC.String(x.opts.RoomPrefix + c.Name), Public: c.Kind == workspace.Public && !x.opts.Private, channel: c, title: c.Title}
	if c.Kind == workspace.Conversation {
		if len(c.Members) == 2 {
			if id := room.DirectID(x.users.ID(c.Members[0]), x.users.ID(c.Members[1])); !taken[id] {
				return &Room{ID: id, Direct: true, Members: room.Parties(id), channel: c}
			}
		}
		var names []string
		for _, key := range c.Members {
			names = append(names, displayName(x.workspace.Users[key]))
		}
		r.title = strings.Join(names, ", ")
	}
	reserved := strings.HasPrefix(r.ID, "dm/") || strings.HasPrefix(r.ID, room.InboxID(""))
	if c.Kind == workspace.Conversation || reserved || taken[r.ID] || (room.ID{App: x.opts.App, Room: r.ID}).Validate() != nil {
		r.ID = fmt.Sprintf("%s%s-%.8x", x.opts.RoomPrefix, x.system, digestOf(c.Key))
	}
	var regular []string
	for _, key := range c.Members {
		u, id := x.workspace.Users[key], x.users.ID(key)
		switch {
		case u.Deactivated:
			x.workspace.LeftOut["memberships of deactivated users"]++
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
		x.workspace.Changed["channels without known members get a placeholder as their only member"]++
		r.Members = []string{x.users.ID("(nobody)")}
	}
	r.Owner = slices.Concat(r.admins, regular, r.Members)[0]
	r.admins = r.admins[min(1, len(r.admins)):]
	slices.Sort(r.Members)
	return r
}

func (x *Export) warnings() []string {
	all := []string{}
	warn := func(names []string, noun, text string) {
		if slices.Sort(names); len(names) > 0 {
			all = append(all, fmt.Sprintf("%s, such as %.80q: %s", cli.Plural(len(names), noun), names[0], text))
		}
	}
	warn(x.users.Unmapped, "unmapped user", "they get placeholder IDs and will not find their history; list them in --users")
	warn(x.users.Unused, "unused table row", "the export has no such user")
	var guests []string
	for key, u := range x.workspace.Users {
		if u.Guest && !u.Deactivated {
			guests = append(guests, x.users.ID(key))
		}
	}
	if slices.ContainsFunc(x.rooms, func(r *Room) bool { return r.Public }) {
		warn(guests, "guest", "like all users of the app, they can read every public room; --private prevents that")
	}
	return all
}

func displayName(u *workspace.User) string {
	return cmp.Or(strings.Join(strings.Fields(u.Name), " "), u.Username, u.Key)
}
