package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/internal/feature/webhook/slacktext"
)

// keepsState reports whether the room has better information than the export, which then only adds messages.
func (c *converter) keepsState() bool {
	return c.stored.Head > 0 && (c.outdated || c.isUnlisted())
}

// changeID returns the ID of an event that is not a message. Each update of a room has its own,
// because the same thing can change again.
func (c *converter) changeID(id string) string {
	if c.stored.Head == 0 {
		return id
	}
	return fmt.Sprintf("%s@%d", id, c.stored.Head)
}

// update brings a stored message up to date. parts are its events according to the export.
func (c *converter) update(old *stored.Message, m *workspace.Message, parts []part) {
	first := old.Parts[0]
	if first.Gone || c.erased[old.User] {
		c.leftOut["messages that were deleted since the earlier import"]++
		return
	}
	thread := cmp.Or(first.Thread, first.Seq)
	if c.room.channel.HasReplies(m.Key) && c.model.isLive(thread) {
		c.roots[m.Key] = thread
	}
	if c.keepsState() {
		return
	}
	switch {
	case first.LocalText:
	case m.Tombstone:
		c.tombstones = append(c.tombstones, old)
	default:
		c.updateText(old, m, parts)
	}
	if c.model.isLive(thread) {
		c.addMissingFiles(old, m, parts, thread)
	}
	c.annotate(old.ID, m, first)
}

func (c *converter) updateText(old *stored.Message, m *workspace.Message, parts []part) {
	for _, p := range parts {
		words, _ := stored.CutNotes(p.Content)
		var err error
		switch have := old.Part(p.suffix); {
		case have == nil && (words != "" || len(p.files) > 0):
			p.ID, p.ActAs = old.ID+p.suffix, old.User
			_, err = c.add(m.Time, p.Message, p.detail, p.files...)
		case have == nil, have.Gone, have.LocalText, have.HasText(words):
		default:
			edit := client.Message{Kind: client.KindEdit, ActAs: old.User, ID: c.changeID(old.ID + p.suffix + "-edit"), Content: slacktext.JoinLines(words, have.Notes)}
			_, err = c.add(m.Time, edit, client.Detail{Target: have.Seq, Mentions: p.detail.Mentions})
		}
		if err != nil {
			c.leftOut["edits that a room does not accept"]++
		}
	}
	for _, have := range old.Parts {
		wanted := slices.ContainsFunc(parts, func(p part) bool { return p.suffix == have.Suffix })
		if !wanted && !have.HasFiles && strings.HasPrefix(have.Suffix, "-part") {
			c.recall(old, have)
		}
	}
}

// addMissingFiles sends the files that an earlier import lacked. An edit cannot attach them, so they become replies.
func (c *converter) addMissingFiles(old *stored.Message, m *workspace.Message, parts []part, thread uint64) {
	for _, p := range parts {
		for _, f := range p.files {
			suffix := fmt.Sprint("-file", f.Index)
			if old.Part(p.suffix) == nil || old.Part(suffix) != nil || !old.Lacks(f.Name) {
				continue
			}
			f.Late = true
			c.require(m.Time, client.Message{Kind: client.KindMessage, ActAs: old.User, ID: old.ID + suffix}, client.Detail{Thread: thread}, f)
			c.changed["files that an earlier import lacked become replies to their messages"]++
		}
	}
}

// annotate gives the first part of a message the reactions and the pin that it has in the export.
func (c *converter) annotate(id string, m *workspace.Message, p *stored.Part) {
	c.model.focus(p, c.stored.Pins[p.Seq])
	defer c.model.unfocus()
	react := func(user, key string, undo bool) error {
		out := client.Message{Kind: client.KindReact, ActAs: user, ID: c.changeID(fmt.Sprintf("%s-r%d", id, c.model.state.Head-p.Seq))}
		_, err := c.add(m.Time, out, client.Detail{Target: p.Seq, Key: key, Undo: undo})
		return err
	}
	kept := make([]bool, len(p.Reactions))
	for _, reaction := range m.Reactions {
		user, key := c.users.ID(reaction.User), slacktext.Emoji(reaction.Name)
		switch i := slices.IndexFunc(p.Reactions, func(r stored.Reaction) bool { return r.Is(user, key) }); {
		case i >= 0:
			kept[i] = true
		case c.erased[user]:
		case react(user, key, false) != nil:
			c.leftOut["reactions that are repeated, invalid or beyond a message's limit"]++
		case strings.HasPrefix(key, ":"):
			c.changed["reactions with custom emoji show the emoji's name"]++
		}
	}
	for i, r := range p.Reactions {
		if !kept[i] && !r.Undone && !r.Local {
			_ = react(r.User, r.Key, true) // the model has this reaction
		}
	}
	if m.Pinned != c.stored.Pins[p.Seq] && !p.PinSettled {
		pin := client.Message{Kind: client.KindPin, ActAs: c.users.ID(m.User), ID: c.changeID(id + "-pin")}
		if _, err := c.add(m.Time, pin, client.Detail{Target: p.Seq, Undo: !m.Pinned}); err != nil {
			c.leftOut["pins beyond a room's limit"]++
		}
	}
}
