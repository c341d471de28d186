// Package mattermost reads a Mattermost bulk export.
package mattermost

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

// DataFolder is the folder beside the JSONL file that has the attachments.
const DataFolder = "data"

var firstLine = regexp.MustCompile(`^\s*\{\s*("version"\s*:\s*\d+\s*,\s*)?"type"\s*:\s*"version"\s*(\}|,\s*"(version|info)")`)

// Detect reports whether a text starts like a bulk export.
func Detect(head []byte) bool { return firstLine.Match(head) }

type line struct {
	Type      string
	Version   int
	Channel   channel
	User, Bot user
	Post      post
	Direct    struct {
		Members      []string
		Participants []struct{ Username string } // replaces members in newer releases
		Header       string
	} `json:"direct_channel"`
	DirectPost post `json:"direct_post"`
}

type channel struct {
	Team, Name, Type, Header, Purpose string

	Title    string `json:"display_name"`
	Archived int64  `json:"deleted_at"`
}

type user struct {
	Username, Email, Nickname, Roles string

	First   string `json:"first_name"`
	Last    string `json:"last_name"`
	BotName string `json:"display_name"`
	Picture string `json:"profile_image"`
	Deleted int64  `json:"delete_at"`
	Teams   []struct {
		Name     string
		Channels []struct{ Name, Roles string }
	}
}

type reader struct {
	*workspace.Workspace
	files *archive.Archive
	used  map[string]bool // the paths of the files that posts refer to
	// people has the teams of each active user who is neither a bot nor a guest, and teamSizes counts them by team.
	people    map[string][]string
	teamSizes map[string]int
	posts     int64
}

// Read adds the lines of an export to w. files is the content of DataFolder.
func Read(ctx context.Context, text io.Reader, files *archive.Archive, w *workspace.Workspace) error {
	r := &reader{Workspace: w, files: files, used: map[string]bool{}, people: map[string][]string{}, teamSizes: map[string]int{}}
	w.Markdown = r.markdown
	lines := bufio.NewScanner(text)
	lines.Buffer(make([]byte, 64<<10), workspace.MaxRecordBytes)
	n := 1
	for ; lines.Scan(); n++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		var l line
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			return fmt.Errorf("line %d is truncated or damaged: %w", n, cmp.Or(lines.Err(), err))
		}
		if err := cmp.Or(r.add(&l), w.CheckLimits(), context.Cause(ctx)); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("line %d is larger than the limit of %d MiB", n, workspace.MaxRecordBytes>>20)
	}
	r.leaveOut("files that belong to no message", len(files.Names())-len(r.used))
	// A channel is public only within its team. Even an open team can be restricted to email domains, which exports omit.
	for _, c := range w.Channels {
		if team, _, _ := strings.Cut(c.Key, "/"); c.Kind == workspace.Public && r.teamSizes[team] < len(r.people) {
			w.AddToPartialTeam(team, c, func() string { return r.describeOutsiders(team) })
		}
	}
	return lines.Err()
}

// maxNamedOutsiders limits the users whom describeOutsiders names.
const maxNamedOutsiders = 5

// describeOutsiders names the first people who are not in a team.
func (r *reader) describeOutsiders(team string) string {
	var names []string
	for name, teams := range r.people {
		if !slices.Contains(teams, team) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return fmt.Sprintf("lacks %d of the %d active users, such as %.80q", len(names), len(r.people), names[:min(len(names), maxNamedOutsiders)])
}

func (r *reader) leaveOut(what string, n int) {
	if n > 0 {
		r.LeftOut[what] += n
	}
}

func (r *reader) add(l *line) error {
	switch l.Type {
	case "version":
		if l.Version != 1 {
			return fmt.Errorf("the export has the format version %d, but only 1 is supported", l.Version)
		}
	case "team": // the users list their teams
	case "channel":
		return r.addChannel(l.Channel)
	case "user":
		return r.addUser(l.User, false)
	case "bot":
		return r.addUser(l.Bot, true)
	case "direct_channel":
		for _, p := range l.Direct.Participants {
			l.Direct.Members = append(l.Direct.Members, p.Username)
		}
		r.conversation(l.Direct.Members).Topic = l.Direct.Header
	case "post":
		return r.addPost(r.Channel(l.Post.Team+"/"+l.Post.Channel), &l.Post, nil)
	case "direct_post":
		return r.addPost(r.conversation(l.DirectPost.Members), &l.DirectPost, nil)
	default:
		r.LeftOut["other records, such as custom emoji and permission schemes"]++
	}
	if len(r.teamSizes) > workspace.MaxChannels {
		return fmt.Errorf("the export has more than the limit of %d teams", workspace.MaxChannels)
	}
	return nil
}

func (r *reader) addChannel(in channel) error {
	c := r.Channel(in.Team + "/" + in.Name)
	if c.Title != "" && (c.Kind == workspace.Public) != (in.Type == "O") {
		return fmt.Errorf("the channel %.200q is listed both as public and as private", c.Key)
	}
	c.Title, c.Topic, c.Purpose = cmp.Or(in.Title, in.Name), in.Header, in.Purpose
	if in.Type == "O" {
		c.Kind = workspace.Public
	} else if in.Type != "P" {
		r.Changed["channels of an unknown type become private"]++
	}
	c.Archived = in.Archived != 0
	return nil
}

func (r *reader) addUser(in user, bot bool) error {
	if in.Username == "" {
		return errors.New("the user has no username")
	}
	u := r.User(in.Username)
	*u = workspace.User{
		Key: in.Username, Username: in.Username, Email: in.Email, Name: cmp.Or(strings.TrimSpace(in.First+" "+in.Last), in.Nickname, in.BotName),
		Deactivated: in.Deleted != 0, Bot: bot, Guest: strings.Contains(in.Roles, "system_guest"),
	}
	if in.Picture != "" {
		r.LeftOut["profile pictures"]++
	}
	// Some releases export their built-in bots as users.
	isBuiltInBot := len(in.Teams) == 0 && strings.EqualFold(in.Email, in.Username+"@localhost")
	isPerson := !u.Bot && !isBuiltInBot
	counts := isPerson && !u.Deactivated && !u.Guest
	if _, listed := r.people[u.Key]; counts && !listed {
		r.people[u.Key] = nil
	}
	for _, team := range in.Teams {
		if counts && !slices.Contains(r.people[u.Key], team.Name) {
			r.teamSizes[team.Name]++
			r.people[u.Key] = append(r.people[u.Key], team.Name)
		}
		for _, membership := range team.Channels {
			c := r.Channel(team.Name + "/" + membership.Name)
			r.Join(c, u.Key)
			if strings.Contains(membership.Roles, "channel_admin") {
				c.Admins = append(c.Admins, u.Key)
			}
		}
	}
	return nil
}

// conversation returns the conversation of a set of users. An export has no other ID for it.
func (r *reader) conversation(members []string) *workspace.Channel {
	slices.Sort(members)
	members = slices.Compact(members)
	c := r.Channel(fmt.Sprintf("%q", members))
	if c.Kind != workspace.Conversation {
		c.Kind = workspace.Conversation
		r.Join(c, members...)
	}
	return c
}
