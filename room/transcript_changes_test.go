package room

import (
	"fmt"
	"strconv"
	"strings"
)

// changeCommand parses a transcript command that changes a message, a user or the room.
func (s *fixture) changeCommand(verb string, w []string) Command {
	w = append(w, make([]string, 4-len(w))...)
	base, undo := strings.CutPrefix(verb, "un")
	kind, ok := parseKind(base)
	if !ok {
		kind = Message
	}
	d := &Detail{Undo: undo}
	c := Command{ID: s.id, User: w[0], ClientMsgID: w[1], Kind: kind, Detail: d, Access: s.access, Placement: s.placement}
	seq, _ := strconv.ParseUint(w[2], 10, 64)
	more, _ := strconv.ParseUint(w[3], 10, 64)
	switch verb {
	case "edit":
		d.Target, c.Content = seq, w[3]
	case "recall", "expire":
		d.Target, d.Upto = seq, more
		if verb == "expire" {
			c.Kind = Expire
		}
	case "about":
		d.Subject, c.Content = w[2], w[3]
	case "erase":
		c.Kind, d.Target, d.Upto, d.Subject = Recall, 1, seq, w[3]
	case "react", "unreact", "pin", "unpin":
		d.Target, d.Key = seq, w[3]
	case "reply":
		d.ReplyTo, c.Content = seq, w[3]
	case "thread":
		d.Thread, c.Content = seq, w[3]
	case "mention":
		d.Mentions, c.Content = strings.Split(w[2], ","), w[3]
	case "call":
		d.Everyone, c.Content = parseRole(w[2]), w[3]
	case "call-in":
		c.Kind, d.Target, d.Everyone, c.Content = Edit, seq, Member, w[3]
	case "set":
		d.Key, c.Content = w[2], w[3]
	default:
		d.Subject, d.Until, d.Role = w[2], more, parseRole(w[3])
	}
	return c
}

// summary describes how s differs from a plain member.
func (s Standing) summary() (rest string) {
	if s.Role != Member {
		rest = " " + s.Role.String()
	}
	if s.Muted != 0 {
		rest += fmt.Sprintf(", muted until %d", s.Muted)
	}
	return rest
}

// history formats the history of the room or of a thread.
func (s *fixture) history(verb string, args []string) (out []string) {
	in := Range{Limit: 100, Bytes: 1 << 20, Now: s.now}
	if verb == "under" {
		in.Thread, _ = strconv.ParseUint(args[0], 10, 64)
		args = args[1:]
	}
	in.Reader = args[0]
	known, _ := ConversationOf(s.store, parseJSON, ID{s.id.App, InboxID(in.Reader)}, s.id.Room)
	in.Hidden = known.Hidden
	if len(args) > 3 {
		in.After, _ = strconv.ParseUint(args[1], 10, 64)
		in.Before, _ = strconv.ParseUint(args[2], 10, 64)
		in.Limit, _ = strconv.Atoi(args[3])
		in.Newest = len(args) > 4
	}
	folded, first, last := History(s.store, parseJSON, s.id, in)
	for _, e := range folded {
		out = append(out, fmt.Sprintf("%d %s %s%s", e.Seq, e.User, e.Kind, e.summary()))
	}
	if len(args) > 3 {
		out = append(out, fmt.Sprintf("all from %d to %d", first, last))
	}
	return out
}

func (s *Said) summary() string {
	var b strings.Builder
	if s.Gone {
		b.WriteString(", gone")
	} else {
		fmt.Fprintf(&b, ": %s", s.Content)
	}
	if d := s.Detail; d != nil {
		for _, x := range []struct {
			what string
			is   any
			says bool
		}{
			{"answers", d.ReplyTo, d.ReplyTo != 0}, {"about", d.Subject, d.Subject != ""}, {"role", d.Role, d.Role != 0},
			{"until", d.Until, d.Until != 0}, {"of", d.Key, d.Key != ""}, {"undone", "", d.Undo}, {"to", strings.Join(d.Mentions, " "), len(d.Mentions) > 0},
		} {
			if x.says {
				fmt.Fprintf(&b, " [%s %v]", x.what, x.is)
			}
		}
	}
	if s.Versions > 0 {
		fmt.Fprintf(&b, " [edited %d times, at %d]", s.Versions, s.Edited)
	}
	if s.Recalled > 0 {
		fmt.Fprintf(&b, " [deleted by %d]", s.Recalled)
	}
	if s.Pinned > 0 {
		fmt.Fprintf(&b, " [pinned by %d]", s.Pinned)
	}
	for _, r := range s.Reactions {
		fmt.Fprintf(&b, " [%s %d]", r.Key, r.Count)
	}
	if len(s.Mine) > 0 {
		fmt.Fprintf(&b, " [mine %s]", strings.Join(s.Mine, " "))
	}
	if s.LastReply > 0 {
		fmt.Fprintf(&b, " [%d below, last %d, of %s]", s.Replies, s.LastReply, strings.Join(s.Repliers, " "))
	}
	return b.String()
}
