package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
	"github.com/starling-im/starling/room"
)

// maxTextBytes is the size at which a text is split. It leaves space for a message's files or their names.
const maxTextBytes = room.MessageBytes - room.AttachmentsBytes

// converter turns one channel into events. They are the same on every run, so a room recognizes them.
type converter struct {
	*Export
	room  *Room
	emit  func(*event, []workspace.File) error
	err   error // of emit; it ends the conversion
	model model
	roots map[int64]uint64 // the numbers of the threads' first messages, by key

	messages, files  int
	leftOut, changed map[string]int
}

func (x *Export) newConverter(r *Room, emit func(*event, []workspace.File) error) *converter {
	return &converter{Export: x, room: r, emit: emit, roots: map[int64]uint64{}, leftOut: map[string]int{}, changed: map[string]int{}}
}

func (c *converter) run(ctx context.Context) error {
	channel := c.room.channel
	if !c.room.Direct {
		c.create()
	} else if channel.Topic != "" {
		c.leftOut["topics of direct conversations"]++
	}
	var previous, repeats int64
	for i := 0; i < channel.Len() && c.err == nil; i++ {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		m, err := c.workspace.Message(channel, i)
		if err != nil {
			return err
		}
		if repeats++; m.Time != previous {
			previous, repeats = m.Time, 0
		}
		c.message(fmt.Sprintf("%s-%d-%d", c.system, m.Time, repeats), &m)
		c.advance(1, int64(c.workspace.Messages))
	}
	return c.err
}

// add emits an event and returns its number, or the reason why the room would reject it.
func (c *converter) add(micros int64, m client.Message, d client.Detail, files ...workspace.File) (uint64, error) {
	m.Room, m.Detail, d.Sent = c.room.ID, &d, time.UnixMilli(micros/1000)
	if c.room.Direct && !slices.Contains(c.room.Members, m.ActAs) {
		return 0, fmt.Errorf("%q is not a member", m.ActAs)
	}
	if err := m.Check(c.opts.App); err != nil {
		return 0, err
	}
	number, refusal := c.model.apply(command(c.opts.App, &m))
	if refusal != nil {
		return 0, refusal
	}
	if c.err == nil {
		c.err = c.emit(&event{Message: m, number: number}, files)
	}
	return number, nil
}

// require is add for an event that must not be left out.
func (c *converter) require(micros int64, m client.Message, d client.Detail, files ...workspace.File) uint64 {
	number, err := c.add(micros, m, d, files...)
	if c.err == nil {
		c.err = err
	}
	return number
}

// creation returns the event that creates a room.
func (x *Export) creation(r *Room) client.Message {
	access := client.AccessGroup
	if r.Public {
		access = client.AccessMembers
	}
	// The ID covers the readers. So an existing room accepts it, as a duplicate, only if it was imported with the same ones.
	id := fmt.Sprintf("%s-%x", x.system, digestOf(append([]string{r.channel.Key, fmt.Sprint(r.Public)}, r.Members...)...))
	return client.Message{Room: r.ID, Kind: client.KindCreate, Access: access, ActAs: r.Owner, ID: id}
}

func (c *converter) create() {
	r, channel := c.room, c.room.channel
	c.require(channel.Created, c.creation(r), client.Detail{})
	plain := func(text string) string {
		return c.workspace.Markdown(text, func(key string) string { return "@" + c.users.ID(key) })
	}
	for _, setting := range [][2]string{{"title", r.title}, {"topic", plain(channel.Topic)}, {"description", plain(channel.Purpose)}} {
		if len(setting[1]) > room.SettingBytes {
			c.changed["long titles, topics and descriptions are shortened"]++
		}
		if key, value := setting[0], truncate(setting[1], room.SettingBytes); value != "" {
			c.require(channel.Created, client.Message{Kind: client.KindSet, ActAs: r.Owner, ID: c.system + "-" + key, Content: value}, client.Detail{Key: key})
		}
	}
	for _, user := range r.Members {
		if user != r.Owner {
			c.require(channel.Created, client.Message{Kind: client.KindJoin, ActAs: user, ID: c.system + "-join"}, client.Detail{})
		}
	}
	for i, user := range r.admins {
		appoint := client.Message{Kind: client.KindAppoint, ActAs: r.Owner, ID: fmt.Sprintf("%s-admin-%d", c.system, i)}
		c.require(channel.Created, appoint, client.Detail{Subject: user, Role: client.RoleAdmin})
	}
}

func (c *converter) message(id string, m *workspace.Message) {
	out := client.Message{Kind: client.KindMessage, ActAs: c.users.ID(m.User), ID: id}
	if c.room.Direct && !slices.Contains(c.room.Members, out.ActAs) {
		c.leftOut["messages of third parties, such as bots, in direct conversations"]++
		return
	}
	text, mentions, files := c.content(m)
	isRoot := c.room.channel.HasReplies(m.Key)
	if text == "" && len(files) == 0 && !isRoot {
		c.leftOut["messages without text or files"]++
		return
	}
	if m.Action && len(files) == 0 {
		out.Kind = client.KindAction
	}
	thread := c.roots[m.Parent]
	if m.Parent != 0 && thread == 0 {
		c.changed["replies without their thread's first message become ordinary messages"]++
	}
	if len(text) > maxTextBytes || len(files) > room.MaxAttachments {
		c.changed["messages are split, because of their length or their number of files"]++
	}
	c.messages, c.files = c.messages+1, c.files+len(files)
	first := c.model.state.Head + 1
	for part := 1; part == 1 || text != "" || len(files) > 0; part++ {
		n := min(len(files), room.MaxAttachments)
		out.Content = truncate(text, maxTextBytes)
		c.require(m.Time, out, client.Detail{Thread: thread, AlsoInRoom: m.AlsoInRoom && thread != 0, Mentions: mentions}, files[:n]...)
		text, files, out.ID = text[len(out.Content):], files[n:], fmt.Sprintf("%s-part%d", id, part+1)
	}
	if isRoot {
		c.roots[m.Key] = cmp.Or(thread, first)
	}
	c.annotate(id, m, first)
}

// content returns a message's Markdown, the users that it mentions, and the files to upload.
func (c *converter) content(m *workspace.Message) (text string, mentions []string, files []workspace.File) {
	text = c.workspace.Markdown(m.Text, func(key string) string {
		id := c.users.ID(key)
		if c.workspace.Users[key] != nil && len(mentions) < room.MentionedUsers && !slices.Contains(mentions, id) {
			mentions = append(mentions, id)
		}
		return "@" + id
	})
	for _, f := range m.Files {
		if f.Name = truncate(f.Name, maxFileNameBytes); f.Path != "" {
			files = append(files, f)
		} else {
			c.leftOut["files that the export does not contain"]++
			text = noteMissingFile(text, f)
		}
	}
	return text, mentions, files
}

func noteMissingFile(text string, f workspace.File) string {
	return slacktext.JoinLines(text, "(file not imported: "+f.Name+")")
}

// annotate adds the reactions and the pin of a message.
func (c *converter) annotate(id string, m *workspace.Message, target uint64) {
	for _, reaction := range m.Reactions {
		key := slacktext.Emoji(reaction.Name)
		react := client.Message{Kind: client.KindReact, ActAs: c.users.ID(reaction.User), ID: fmt.Sprintf("%s-r%d", id, c.model.state.Head-target)}
		if _, err := c.add(m.Time, react, client.Detail{Target: target, Key: key}); err != nil {
			c.leftOut["reactions that are repeated, invalid or beyond a message's limit"]++
		} else if strings.HasPrefix(key, ":") {
			c.changed["reactions with custom emoji show the emoji's name"]++
		}
	}
	if m.Pinned {
		pin := client.Message{Kind: client.KindPin, ActAs: c.users.ID(m.User), ID: id + "-pin"}
		if _, err := c.add(m.Time, pin, client.Detail{Target: target}); err != nil {
			c.leftOut["pins beyond a room's limit"]++
		}
	}
	delete(c.model.folds, target) // no later event changes this message
	c.model.reactions = nil
}

// truncate returns the longest start of s that has whole characters and at most limit bytes.
func truncate(s string, limit int) string {
	for limit > 0 && limit < len(s) && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:min(limit, len(s))]
}
