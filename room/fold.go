package room

import (
	"encoding/binary"
	"slices"
)

// Fold is the materialized state of a message: the combined effect of later edits, reactions, pins,
// replies and deletion. It is stored so that readers need not scan those events.
type Fold struct {
	Edits    []uint64 // the seqs of the last EditsKept edits, whose texts are kept until the message is deleted
	Versions uint64   // the total number of edits
	Recalled uint64   // the seq of the event that deleted the message, or 0
	Pinned   uint64   // the seq of the event that pinned the message, or 0

	Reactions []Reaction // in order of first use

	// Replies counts the messages in this message's thread, and LastReply is the seq of the newest.
	// Repliers lists the first RepliersNamed distinct authors.
	Replies, LastReply uint64
	Repliers           []string
}

// Reaction is one reaction to a message, such as an emoji, and the number of users who added it.
type Reaction struct {
	Key   string
	Count uint64
}

// Limits of messages and rooms.
const (
	EditsOfMessage     = 1000    // edits of one message
	EditsKept          = 50      // edits of one message whose texts are kept
	ReactionsOfMessage = 64      // distinct reactions to one message, each by any number of users
	RepliersNamed      = 5       // the length of Fold.Repliers
	PinsOfRoom         = 100     // pinned messages in one room
	SettingsOfRoom     = 64      // settings of one room
	SettingBytes       = 4 << 10 // the size of a setting's value
)

func (f *Fold) reaction(key string) int {
	return slices.IndexFunc(f.Reactions, func(r Reaction) bool { return r.Key == key })
}

// react increments the count of a reaction, or decrements it if undo is set.
func (f *Fold) react(key string, undo bool) {
	i := f.reaction(key)
	switch {
	case i < 0:
		f.Reactions = append(f.Reactions, Reaction{key, 1})
	case !undo:
		f.Reactions[i].Count++
	case f.Reactions[i].Count == 1:
		f.Reactions = slices.Delete(f.Reactions, i, i+1)
	default:
		f.Reactions[i].Count--
	}
}

// reply records a reply in the thread.
func (f *Fold) reply(e *Event) {
	f.Replies++
	f.LastReply = e.Seq
	if len(f.Repliers) < RepliersNamed && !slices.Contains(f.Repliers, e.User) {
		f.Repliers = append(f.Repliers, e.User)
	}
}

// foldVersion is the format of stored folds: version, five numbers, then edits, reactions and
// repliers, each list after its length. All numbers are uvarints.
const foldVersion = 1

func (f *Fold) append(dst []byte) []byte {
	dst = append(dst, foldVersion)
	for _, n := range [...]uint64{f.Versions, f.Recalled, f.Pinned, f.Replies, f.LastReply} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = binary.AppendUvarint(dst, uint64(len(f.Edits)))
	for _, seq := range f.Edits {
		dst = binary.AppendUvarint(dst, seq)
	}
	dst = binary.AppendUvarint(dst, uint64(len(f.Reactions)))
	for _, r := range f.Reactions {
		dst = binary.AppendUvarint(appendString(dst, r.Key), r.Count)
	}
	dst = binary.AppendUvarint(dst, uint64(len(f.Repliers)))
	for _, user := range f.Repliers {
		dst = appendString(dst, user)
	}
	return dst
}

// decodeFold decodes what append made. The error is a *Refusal.
func decodeFold(b []byte) (f Fold, err error) {
	if r := checkFormat("fold", b, foldVersion, 0); r != nil {
		return f, r
	}
	s := scanner{rest: b[1:]}
	f.Versions, f.Recalled, f.Pinned, f.Replies, f.LastReply = s.number(), s.number(), s.number(), s.number(), s.number()
	for n := s.number(); n > 0 && !s.bad; n-- {
		f.Edits = append(f.Edits, s.number())
	}
	for n := s.number(); n > 0 && !s.bad; n-- {
		f.Reactions = append(f.Reactions, Reaction{s.text(), s.number()})
	}
	for n := s.number(); n > 0 && !s.bad; n-- {
		f.Repliers = append(f.Repliers, s.text())
	}
	if s.bad || len(s.rest) > 0 {
		return Fold{}, refuse(CodeInternal, "the stored message state is damaged")
	}
	return f, nil
}
