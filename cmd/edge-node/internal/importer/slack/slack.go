// Package slack reads a Slack export in JSON format.
package slack

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
	"github.com/starling-im/starling/internal/textfile"
)

// lists has the files that list channels.
var lists = map[string]workspace.Kind{
	"channels.json": workspace.Public, "groups.json": workspace.Private,
	"dms.json": workspace.Conversation, "mpims.json": workspace.Conversation,
}

var (
	// An Enterprise Grid export has a folder for each workspace.
	listFile = regexp.MustCompile(`^(teams/[^/]+/)?[^/]+$`)
	// Slack exports only links to files. Tools that download them use one of these paths.
	uploadFile = regexp.MustCompile(`^__uploads/(\w+)/|/attachments/(F[0-9A-Z]+)-`)
)

const otherFiles = "other files of the export, such as canvases and logs"

// Detect reports whether an archive is a Slack export.
func Detect(a *archive.Archive) bool { return a.Has("org_users.json") || a.Has("users.json") }

type reader struct {
	*workspace.Workspace
	archive *archive.Archive
	uploads map[string]string // paths by file ID
	names   map[string]string // of public channels, by ID
	pins    map[pin]bool
	unused  map[string]bool               // the paths of uploads that no message refers to
	inOrg   map[string]bool               // the users of org_users.json
	aliases map[string]*workspace.Channel // by other names of their folders

	gridChannels map[string]gridChannel // by ID
}

type pin struct {
	channel *workspace.Channel
	ts      string
}

// Read adds the content of an export to w.
func Read(ctx context.Context, a *archive.Archive, w *workspace.Workspace, progress func(share float64)) error {
	r := &reader{w, a, map[string]string{}, map[string]string{}, map[pin]bool{}, map[string]bool{}, map[string]bool{}, map[string]*workspace.Channel{}, map[string]gridChannel{}}
	addGridNames := sync.OnceFunc(r.addGridNames)
	w.Markdown = func(text string, mention func(string) string) string {
		addGridNames()
		return slacktext.Markdown(text, r.names, mention)
	}
	var days []string
	for _, name := range a.Names() {
		var err error
		folder, base := path.Split(name)
		kind, isList := lists[base]
		switch upload := uploadFile.FindStringSubmatch(name); {
		case upload != nil:
			r.uploads[upload[1]+upload[2]], r.unused[name] = name, true
		case dayFile.MatchString(name):
			days = append(days, name)
		case isList && listFile.MatchString(name):
			err = each(ctx, r, name, func(c channel) error { return r.addChannel(folder, kind, c) })
		case (base == "users.json" || base == "org_users.json") && listFile.MatchString(name):
			err = r.readUsers(ctx, name, base == "org_users.json")
		case base[0] != '.':
			w.LeftOut[otherFiles]++
		}
		if err != nil {
			return err
		}
	}
	channels, err := r.matchFolders(days)
	if err != nil {
		return err
	}
	for i, name := range days {
		c := channels[i]
		if c == nil {
			continue
		}
		if err := each(ctx, r, name, func(m message) error { r.addMessage(c, &m); return nil }); err != nil {
			return err
		}
		progress(float64(i+1) / float64(len(days)))
	}
	if n := len(r.unused); n > 0 {
		w.LeftOut["files that belong to no message"] += n
	}
	return nil
}

// each decodes the elements of a JSON array one at a time.
func each[T any](ctx context.Context, r *reader, name string, add func(T) error) error {
	f, err := r.archive.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	limited := &io.LimitedReader{R: textfile.Transcode(f), N: workspace.MaxRecordBytes}
	decoder := json.NewDecoder(limited)
	if start, err := decoder.Token(); err == nil && start == nil {
		return nil // an empty list, written as null
	} else if start != json.Delim('[') {
		return fmt.Errorf("%s is not a JSON array", name)
	}
	for n := 1; decoder.More(); n++ {
		var element T
		limited.N = workspace.MaxRecordBytes
		if err = decoder.Decode(&element); err == nil {
			err = cmp.Or(add(element), r.CheckLimits(), context.Cause(ctx))
		} else if limited.N == 0 {
			err = fmt.Errorf("the entry is larger than the limit of %d MiB", workspace.MaxRecordBytes>>20)
		}
		if err != nil {
			return fmt.Errorf("%s, entry %d: %w", name, n, err)
		}
	}
	if _, err := decoder.Token(); err != nil {
		return fmt.Errorf("%s is truncated or damaged: %w", name, err)
	}
	return nil
}

type channel struct {
	ID, Name, Creator string
	Created           json.Number
	Members           []string
	Topic, Purpose    struct{ Value string }
	Pins              []struct{ ID string }
	Archived          bool `json:"is_archived"`
	// Other exporters list all kinds in channels.json.
	Private bool `json:"is_private"`
	Group   bool `json:"is_group"`
	IM      bool `json:"is_im"`
	MPIM    bool `json:"is_mpim"`
}

func (r *reader) addChannel(folder string, kind workspace.Kind, in channel) error {
	if in.Name == "" && in.ID == "" {
		return errors.New("the channel has no name and no id")
	}
	key, err := archive.Clean(folder + cmp.Or(in.Name, in.ID))
	if err != nil {
		return err
	}
	if r.Channels[key] != nil {
		return fmt.Errorf("two channels have the folder %.200q, so its readers are unknown: remove one of them from the list", key)
	}
	c := r.Channel(key)
	c.Name, c.Created = strings.TrimPrefix(key, "teams/"), micros(string(in.Created))
	r.Join(c, in.Members...)
	r.addAliases(c, folder, in)
	for _, p := range in.Pins {
		r.pins[pin{c, p.ID}] = true
	}
	switch {
	case kind == workspace.Conversation || in.IM || in.MPIM:
		c.Kind = workspace.Conversation
		return nil
	case kind == workspace.Private || in.Private || in.Group:
	case folder != "" || r.archive.Has("org_users.json"):
		c.Kind, r.gridChannels[in.ID] = workspace.Public, gridChannel{c, in.Name}
		team := cmp.Or(strings.Trim(strings.TrimPrefix(folder, "teams/"), "/"), "organization")
		r.AddToPartialTeam(team, c, func() string {
			return "is part of an organization with several workspaces, and may lack some of its users"
		})
	default:
		c.Kind, r.names[in.ID] = workspace.Public, in.Name
	}
	c.Title, c.Topic, c.Purpose, c.Admins = in.Name, in.Topic.Value, in.Purpose.Value, []string{in.Creator}
	c.Archived = in.Archived
	return nil
}

// gridChannel is a public channel of an Enterprise Grid workspace, with its name there.
type gridChannel struct {
	channel *workspace.Channel
	name    string
}

// addGridNames lets links name those of these channels that the operator has kept public.
func (r *reader) addGridNames() {
	for id, c := range r.gridChannels {
		if c.channel.Kind == workspace.Public {
			r.names[id] = c.name
		}
	}
}
