package mattermost

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
)

type post struct {
	Team, Channel, User, Type, Message string

	Members   []string   `json:"channel_members"`
	Created   int64      `json:"create_at"`
	Pinned    bool       `json:"is_pinned"`
	Followers []struct{} `json:"thread_followers"`
	SavedBy   []string   `json:"flagged_by"`
	Props     struct {
		Attachments json.RawMessage
		Webhook     any `json:"from_webhook"`
		Name        any `json:"override_username"`
	}
	Attachments []struct{ Path string }
	Replies     []post
	Reactions   []struct {
		User string
		Name string `json:"emoji_name"`
	}
}

// addPost adds a post and its replies. root is nil unless the post is a reply.
func (r *reader) addPost(c *workspace.Channel, in *post, root *workspace.Message) error {
	r.posts++
	m := workspace.Message{Time: in.Created * 1000, Key: r.posts, User: in.User, Text: in.Message, Pinned: in.Pinned, Action: in.Type == "me"}
	if root == nil {
		root = &m
	} else if m.Parent = root.Key; r.ValidTime(root.Time) {
		m.Time = max(m.Time, root.Time) // the clocks of servers can differ
	}
	r.leaveOut("thread followers", len(in.Followers))
	r.leaveOut("marks on saved posts", len(in.SavedBy))
	var cards []slacktext.Card
	if raw := in.Props.Attachments; raw != nil && json.Unmarshal(raw, &cards) != nil {
		r.LeftOut["unreadable cards"]++
	}
	for _, card := range cards {
		m.Text = card.AppendTo(m.Text)
	}
	if in.Props.Webhook == "true" { // the post is stored under the webhook's owner
		name, _ := in.Props.Name.(string)
		if owner := r.Users[in.User]; name != "" || owner == nil || !owner.Bot {
			r.PostAs(c, &m, "(webhook)", cmp.Or(name, "Webhook"))
		}
	}
	r.Cover(m.Time)
	for _, reaction := range in.Reactions {
		m.Reactions = append(m.Reactions, workspace.Reaction(reaction))
	}
	for _, attachment := range in.Attachments {
		name, err := archive.Clean(attachment.Path)
		if err != nil {
			return err
		}
		f := workspace.File{Name: path.Base(name)}
		for _, candidate := range []string{strings.TrimPrefix(name, DataFolder+"/"), name} {
			if r.files.Has(candidate) {
				f.Path = candidate
			}
		}
		if f.Path != "" {
			r.used[f.Path] = true
		}
		m.Files = append(m.Files, f)
	}
	if strings.HasPrefix(in.Type, "system_") {
		r.LeftOut["system notices, such as joins"]++
	} else {
		r.Add(c, m)
	}
	for i := range in.Replies {
		if err := r.addPost(c, &in.Replies[i], root); err != nil {
			return err
		}
	}
	return nil
}

// token matches code, addresses and mentions. A word before the @ makes it an email address.
var token = regexp.MustCompile("(?s:```.*?(```|$)|~~~.*?~~~)|``.+?``|`[^`\n]+`|" + `https?://\S+|\w*@[\w.-]+`)

// markdown converts mentions and emoji. The rest is Markdown already.
func (r *reader) markdown(text string, mention func(string) string) string {
	if !strings.ContainsAny(text, "@:") {
		return text
	}
	var out strings.Builder
	copied := 0
	for _, at := range token.FindAllStringIndex(text, -1) {
		word := text[at[0]:at[1]]
		if word[0] == '@' {
			name := strings.ToLower(word[1:])
			for _, key := range []string{name, strings.TrimRight(name, "."), strings.TrimRight(name, "._-")} {
				if r.Users[key] != nil {
					word = mention(key) + name[len(key):]
					break
				}
			}
		}
		out.WriteString(slacktext.ReplaceEmoji(text[copied:at[0]]) + word)
		copied = at[1]
	}
	return out.String() + slacktext.ReplaceEmoji(text[copied:])
}
