package room

import (
	"encoding/binary"
	"slices"
)

// Fold is what later events have made of a message. It follows from them; it is kept so that
// nobody has to read them to know.
type Fold struct {
	Edits    []uint64 // the seqs of the last EditsKept edits, whose texts are kept until it is taken back
	Versions uint64   // how often it was edited
	Recalled uint64   // the seq by which it was taken back; its text is gone
	Pinned   uint64   // the seq by which it was pinned

	Reactions []Reaction // in the order in which they came up

	// Of the thread under it: how many messages are there, the last one, and some of those who
	// wrote them.
	Replies, LastReply uint64
	Repliers           []string
}

// Reaction is how many users have reacted in one way.
type Reaction struct {
	Key   string
	Count uint64
}

// The bounds of what is kept of messages and rooms.
const (
	EditsOfMessage     = 1000
	EditsKept          = 50
	ReactionsOfMessage = 64 // different ones; each by any number of users
	RepliersNamed      = 5
	PinsOfRoom         = 100
	SettingsOfRoom     = 64
	SettingBytes       = 4 << 10
)

func (f *Fold) reaction(key string) int {
	return slices.IndexFunc(f.Reactions, func(r Reaction) bool { return r.Key == key })
}

// react counts one more who has reacted in a way, or one less.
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

// reply notes a message in the thread.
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
