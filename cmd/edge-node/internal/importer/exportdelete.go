package importer

import (
	"maps"
	"slices"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/room"
)

// An export that lacks more than this many of a room's messages, and more than this share, is taken as incomplete.
const (
	maxDeletions       = 20
	maxDeletionPercent = 10
)

// MissingMessage is a message of an earlier import that the export lacks, although it covers its time.
type MissingMessage struct {
	Room    string `json:"room"`
	Seq     uint64 `json:"seq"`
	TS      int64  `json:"ts"` // in the other system, in Unix milliseconds
	User    string `json:"user"`
	Preview string `json:"preview"` // the start of its text
}

// deleteRoots applies the export's tombstones. It runs after the new replies, which a deleted message would refuse.
func (c *converter) deleteRoots() {
	for _, m := range c.tombstones {
		c.deleteMessage(m, true)
	}
}

// deleteRecorded deletes the stored messages that the export lacks and records as deleted, also
// those before its period.
func (c *converter) deleteRecorded() {
	deleted := c.room.channel.Deleted
	if len(deleted) == 0 || c.keepsState() {
		return
	}
	hasReplies := map[uint64]bool{} // imported ones that stay
	for micros, messages := range c.stored.Messages {
		for _, m := range messages {
			first := m.Parts[0]
			stays := m.Kept || first.LocalText || !deleted[micros]
			if stays && !first.Gone {
				hasReplies[first.Thread] = true
			}
		}
	}
	for _, micros := range slices.Sorted(maps.Keys(deleted)) {
		for _, m := range c.stored.Messages[micros] {
			if first := m.Parts[0]; !m.Kept && !first.Gone && !first.LocalText {
				c.deleteMessage(m, first.LocalReply || hasReplies[first.Seq])
			}
		}
	}
}

// handleMissing lists the stored messages that the export lacks, and deletes them only on request.
// Absence proves no deletion: the export of a period can omit the replies in older threads. It says
// nothing about the messages outside that period.
func (c *converter) handleMissing() {
	var missing []*stored.Message
	covered := 0
	for _, micros := range slices.Sorted(maps.Keys(c.stored.Messages)) {
		if micros < c.workspace.Start || micros > c.workspace.End {
			continue
		}
		for _, m := range c.stored.Messages[micros] {
			covered++
			first := m.Parts[0]
			isTombstone := first.LocalReply && first.HasText(workspace.TombstoneText)
			deleted := first.Gone || isTombstone || c.room.channel.Deleted[micros]
			if !m.Kept && !deleted && !first.LocalText {
				missing = append(missing, m)
			}
		}
	}
	if len(missing) == 0 || c.keepsState() {
		return
	}
	if len(missing) == covered || len(missing) > max(maxDeletions, covered*maxDeletionPercent/100) {
		c.changed["messages stay although the export lacks them, because it seems incomplete"] += len(missing)
		return
	}
	for _, m := range missing {
		first := m.Parts[0]
		c.missing = append(c.missing, MissingMessage{c.room.ID, first.Seq, m.Time / 1000, m.User, first.Preview})
		if c.opts.DeleteMissing {
			c.deleteMessage(m, first.LocalReply)
		} else {
			c.leftOut["deletions of messages that the export lacks; --dry-run lists them, and --delete-missing deletes them"]++
		}
	}
}

// deleteMessage deletes all parts of a message, the first one last so that an import can resume. A recall
// closes a thread and takes it off its followers' lists. So a message with replies only loses its text,
// unless it has files, which no edit removes.
func (c *converter) deleteMessage(m *stored.Message, hasReplies bool) {
	for _, p := range m.Parts[1:] {
		c.recall(m, p)
	}
	switch first := m.Parts[0]; {
	case !hasReplies, first.HasFiles, c.model.Setting(room.SettingHold): // recall reports the hold
		c.recall(m, first)
	case !first.HasText(workspace.TombstoneText):
		edit := client.Message{Kind: client.KindEdit, ActAs: m.User, ID: c.changeID(m.ID + "-edit"), Content: workspace.TombstoneText}
		c.require(c.stored.Time, edit, client.Detail{Target: first.Seq})
		c.changed["deleted messages with replies get a notice as their text, and keep their edit history"]++
	}
}

func (c *converter) recall(m *stored.Message, p *stored.Part) {
	if p.Gone {
		return
	}
	if c.model.Setting(room.SettingHold) {
		c.leftOut["deletions in rooms with a legal hold"]++
		return
	}
	c.require(c.stored.Time, client.Message{Kind: client.KindRecall, ActAs: m.User, ID: c.changeID(m.ID + p.Suffix + "-delete")}, client.Detail{Target: p.Seq})
	c.changed["messages are deleted, by a deletion in the export or by --delete-missing"]++
}
