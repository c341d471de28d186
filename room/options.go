package room

import "strings"

// Options select rules that older releases do not have. A node sets them only once every replica
// supports them, so a command without options is applied as it always was.
//
// Options decide which events a command becomes. They are not stored: the events are ordinary ones,
// and a room that is rebuilt from its events is the same.
type Options uint8

const (
	// KeepMentions makes an Edit preserve the message's current mentions.
	KeepMentions Options = 1 << iota
	// MergeReaction counts a React with an existing reaction that differs only in emoji variation
	// selectors.
	MergeReaction
	// AppointSuccessor appoints a new owner if the command removes or demotes the last one;
	// see [Succession].
	AppointSuccessor
	// Rewritten says that a filter or hook changed the text. Its payload then no longer identifies
	// a retry, so the client_msg_id alone does.
	Rewritten
	// RetryOnly returns the ack of an earlier command with the same client_msg_id. If there is
	// none, it is refused with CodeNotFound. It never creates an event.
	RetryOnly
	// InDeleted applies a node's Recall also to a deleted room that still has its events. There it
	// creates no event, because the Delete must stay the last. It needs feature level 3.
	InDeleted
	// Derived selects the rules of feature level 4: an ordinary message updates no inbox, a room that
	// outgrows KeptMembers keeps its notification level, and reading a thread ends its mentions.
	Derived
	// Alerting, with Derived, says that the app sends notifications. A message then starts a backlog
	// for inboxes, so that the leader finds the members to alert.
	Alerting
)

// systemUser is the author of events that a room adds by itself.
const systemUser = "starling/system"

// UsesOptions reports whether an encoded command has options. Releases without them answer such a
// command with newer_format.
func UsesOptions(command []byte) bool {
	_, command = cutSalt(command)
	return len(command) > 0 && command[0] == optionsVersion
}

// cutOptions splits an encoded command into its options and the command that they wrap. inner is
// nil if the options are missing or zero.
func cutOptions(b []byte) (o Options, inner []byte) {
	_, b = cutSalt(b)
	switch {
	case len(b) == 0 || b[0] != optionsVersion:
		return 0, b
	case len(b) < 2 || b[1] == 0:
		return 0, nil
	}
	return Options(b[1]), b[2:]
}

// resolve applies KeepMentions and MergeReaction to c. A retry is resolved from its first event,
// so that it has the same payload whatever has happened since.
func (c *Command) resolve(f Facts) {
	if c.Options&(KeepMentions|MergeReaction) == 0 || c.Kind != Edit && c.Kind != React {
		return
	}
	var first Event
	if receipt, ok := f.Receipt(c.User, c.ClientMsgID); ok {
		first, _ = f.Said(receipt.Seq)
	}
	switch {
	case c.Kind == Edit && c.Options&KeepMentions != 0:
		if first.Seq == 0 {
			first = currentVersion(f, c.Detail.Target)
		}
		c.Detail = c.Detail.withMentionsOf(first.Detail)
	case c.Kind == React && c.Options&MergeReaction != 0:
		detail := *c.Detail
		if first.Seq == 0 {
			detail.Key = knownSpelling(f, c.User, &detail)
		} else if first.Detail != nil && SameReaction(first.Detail.Key, detail.Key) {
			detail.Key = first.Detail.Key
		}
		c.Detail = &detail
	}
}

// currentVersion returns the last edit of a message, or the message itself.
func currentVersion(f Facts, seq uint64) Event {
	e, fold := f.Said(seq)
	if n := len(fold.Edits); n > 0 {
		e, _ = f.Said(fold.Edits[n-1])
	}
	return e
}

// knownSpelling returns the key under which the target message counts the reaction d. Older data
// can have several spellings; then the one that the user has reacted with is preferred.
func knownSpelling(f Facts, user string, d *Detail) string {
	_, fold := f.Said(d.Target)
	key, found := d.Key, false
	for _, r := range fold.Reactions {
		switch {
		case !SameReaction(r.Key, d.Key):
		case f.Reacted(d.Target, user, r.Key):
			return r.Key
		case !found:
			key, found = r.Key, true
		}
	}
	return key
}

// presentationSelectors removes the variation selectors that choose between the text and the emoji
// form of a character.
var presentationSelectors = strings.NewReplacer("\ufe0e", "", "\ufe0f", "")

// SameReaction reports whether two reactions differ at most in emoji variation selectors.
func SameReaction(a, b string) bool {
	return presentationSelectors.Replace(a) == presentationSelectors.Replace(b)
}

// anyPayload is the payload in the receipt of a Rewritten command.
var anyPayload [16]byte
