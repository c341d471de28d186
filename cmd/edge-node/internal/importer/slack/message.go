package slack

import (
	"cmp"
	"encoding/json"
	"path"
	"strconv"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
)

type message struct {
	Subtype, User, Username, Text, TS string

	Thread      string                `json:"thread_ts"`
	Original    string                `json:"original_ts"`
	Deleted     string                `json:"deleted_ts"`
	Bot         string                `json:"bot_id"`
	OldName     string                `json:"old_name"`
	BotProfile  struct{ Name string } `json:"bot_profile"`
	PinnedTo    []string              `json:"pinned_to"`
	Profile     profile               `json:"user_profile"`
	Comment     struct{ User string }
	File        *file // before 2018
	Files       []file
	Blocks      any
	Attachments []json.RawMessage
	Reactions   []struct {
		Name  string
		Users []string
		Count int
	}
}

type file struct {
	ID, Name, Title, Mode string

	External bool   `json:"is_external"`
	View     string `json:"url_private"`
	Download string `json:"url_private_download"`
}

// url returns where Slack keeps a file, or "" if it is a link to another service.
func (f file) url() string {
	if f.External || f.Mode == "external" {
		return ""
	}
	return cmp.Or(f.Download, f.View)
}

// micros converts a timestamp such as 1700000000.000100. It returns 0 for an invalid one.
func micros(ts string) int64 {
	seconds, fraction, _ := strings.Cut(ts, ".")
	n, err := strconv.ParseInt(seconds+(fraction + "000000")[:6], 10, 64)
	if err != nil {
		return 0
	}
	return n
}

// target returns the time of the message that a record of a deletion names, or 0. Slack's edit logs
// have it in original_ts, and its events in deleted_ts.
func (m *message) target() int64 { return micros(cmp.Or(m.Original, m.Deleted)) }

func (r *reader) addMessage(c *workspace.Channel, in *message) {
	r.Cover(micros(in.TS))
	if in.OldName != "" {
		c.FormerNames = append(c.FormerNames, path.Join(path.Dir(c.Name), in.OldName))
	}
	switch s := in.Subtype; {
	case s == "message_deleted" && in.target() > 0:
		if c.Deleted == nil {
			c.Deleted = map[int64]bool{}
		}
		c.Deleted[in.target()] = true
		return
	case s == "message_changed", s == "message_deleted":
		r.LeftOut["records of edits and deletions"]++
		return
	case strings.HasPrefix(s, "channel_"), strings.HasPrefix(s, "group_"), strings.HasSuffix(s, "pinned_item"):
		r.LeftOut["system notices, such as joins"]++
		return
	}
	text, files := r.contentOf(in)
	m := workspace.Message{
		Time: micros(in.TS), Key: micros(in.TS), User: cmp.Or(in.User, in.Comment.User, in.Bot), Text: text,
		Action: in.Subtype == "me_message", AlsoInRoom: in.Subtype == "thread_broadcast",
		Pinned: len(in.PinnedTo) > 0 || r.pins[pin{c, in.TS}], Tombstone: in.Subtype == "tombstone",
	}
	r.attribute(c, in, &m)
	if in.Thread != in.TS {
		m.Parent = micros(in.Thread)
	}
	for _, reaction := range in.Reactions {
		for _, user := range reaction.Users {
			m.Reactions = append(m.Reactions, workspace.Reaction{User: user, Name: reaction.Name})
		}
		if n := reaction.Count - len(reaction.Users); n > 0 {
			r.LeftOut["reactions whose users the export does not list"] += n
		}
	}
	for _, f := range files {
		delete(r.unused, r.uploads[f.ID])
		m.Files = append(m.Files, workspace.File{Name: cmp.Or(f.Name, f.Title, f.ID), Path: r.uploads[f.ID], URL: f.url()})
	}
	r.Add(c, m)
}

// attribute names the author of a message. users.json lacks integrations and the people of other organizations.
func (r *reader) attribute(c *workspace.Channel, in *message, m *workspace.Message) {
	if in.Username != "" && (m.User == in.Bot || in.Subtype == "bot_message") {
		r.PostAs(c, m, cmp.Or(in.Bot, "bot"), in.Username)
	}
	if m.User == "" {
		return
	}
	u := r.User(m.User)
	u.Name, u.Avatar = cmp.Or(u.Name, in.Profile.RealName, in.Username, in.BotProfile.Name), cmp.Or(u.Avatar, in.Profile.avatar())
	u.Bot = u.Bot || m.User == in.Bot
	if m.User == "USLACKBOT" {
		u.Name = cmp.Or(u.Name, "Slackbot")
	}
}

// contentOf returns a message's text and files, with those of its blocks and cards.
func (r *reader) contentOf(in *message) (string, []file) {
	if in.Subtype == "tombstone" {
		return workspace.TombstoneText, nil
	}
	text, files := slacktext.WithBlocks(in.Text, in.Blocks), in.Files
	if in.File != nil && len(files) == 0 && in.Subtype == "file_share" {
		files = []file{*in.File}
	}
	for _, raw := range in.Attachments {
		var card struct {
			slacktext.Attachment
			From    string `json:"from_url"`
			Shared  bool   `json:"is_share"`
			Private bool   `json:"private_channel_prompt"`
			Files   []file
		}
		if json.Unmarshal(raw, &card) != nil || card.From != "" && !card.Shared {
			r.LeftOut["link previews and unreadable cards"]++
			continue
		}
		if card.Private { // the export does not say who could see it
			r.LeftOut["copies of messages forwarded from private conversations"]++
			continue
		}
		text = card.AppendTo(text)
		for _, f := range card.Files { // only the name: the export does not say who could open a forwarded file
			files = append(files, file{Name: cmp.Or(f.Name, f.Title, f.ID)})
		}
	}
	return text, files
}
