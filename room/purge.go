package room

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// tablePurge records the deleted apps that the group has removed. Its bare key holds the number of
// the last. The other keys are 0x00 and a big-endian number, with the scrub and the app as value.
const (
	tablePurge   = 'X'
	purgeVersion = 1
)

// MaxPurges limits a group's records of removed apps. Beyond it, the oldest is dropped.
const MaxPurges = 1024

var keyLastPurge = []byte{tablePurge}

// Purge records that a group has removed all data of a deleted app.
type Purge struct {
	App    string
	Number uint64 // of the deletion in the directory
	Scrub  uint64 // the scrub that takes the data off a replica's disk; see Scrubs
}

// PurgeApp is [RemoveApp] for the deletion with the given number. Its last batch records a [Purge]
// and orders a scrub. From then on, commands with this or a lower number have no effect, so a late
// one cannot remove a new app of the same name. It needs feature level 3.
func PurgeApp(app string, number uint64) Command {
	c := RemoveApp(app)
	c.Placement = number
	return c
}

// RemovesApp reports whether c was made by [RemoveApp] or [PurgeApp].
func (c *Command) RemovesApp() bool { return c.Kind == Remove && c.Group == wholeApp }

func (m *Machine) purgeApp(s Store, app string, number uint64) Result {
	if number <= LastPurge(s) {
		return Result{}
	}
	// By now, the subscribers of these rooms may belong to a new app.
	m.published = slices.DeleteFunc(m.published, func(p Published) bool { return p.ID.App == app })
	if result := m.removeApp(s, app); result.Ack.Seq > 0 {
		return result
	}
	if all := Purges(s); len(all) >= MaxPurges {
		s.Delete(purgeKey(all[0].Number))
	}
	s.Set(purgeKey(number), append(appendNumber(nil, purgeVersion, m.scrub(s).Ack.Seq), app...))
	s.Set(keyLastPurge, appendNumber(nil, purgeVersion, number))
	m.purged = true
	return Result{}
}

func purgeKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tablePurge, 0}, number)
}

// Purged reports whether the result of [Purges] has changed since the last call.
func (m *Machine) Purged() bool {
	changed := m.purged
	m.purged = false
	return changed
}

// LastPurge returns the number of the group's newest [Purge], or 0. It costs one Get.
func LastPurge(r Reader) uint64 {
	v, ok := r.Get(keyLastPurge)
	if !ok {
		return 0
	}
	return must(decodeNumber("purge", v, purgeVersion))
}

// Purges returns the group's records of removed apps, oldest first.
func Purges(r Reader) (all []Purge) {
	r.Scan([]byte{tablePurge, 0}, []byte{tablePurge, 1}, func(key, value []byte) bool {
		scrub := must(decodeNumber("purge", value[:min(len(value), numberBytes)], purgeVersion))
		all = append(all, Purge{App: string(value[numberBytes:]), Number: binary.BigEndian.Uint64(key[2:]), Scrub: scrub})
		return true
	})
	return all
}

// WithoutApps returns a view of r that has no rooms of the apps for which hide returns true.
func WithoutApps(r Reader, hide func(app string) bool) Reader { return appFilter{r, hide, false} }

// WithoutRooms returns a view of r that has none of the rooms, of any app, for which hide returns true.
func WithoutRooms(r Reader, hide func(room string) bool) Reader { return appFilter{r, hide, true} }

type appFilter struct {
	all    Reader
	hide   func(name string) bool
	byRoom bool
}

// cut returns the name in a key that hide decides about, and the length of the key up to its end.
func (f appFilter) cut(key []byte) (name []byte, end int) {
	name, rest, found := bytes.Cut(key[1:], []byte{0})
	if f.byRoom && len(name) > 0 {
		name, rest, found = bytes.Cut(rest, []byte{0})
	}
	if !found {
		return nil, 0
	}
	return name, len(key) - len(rest)
}

func (f appFilter) hidden(key []byte) bool {
	name, _ := f.cut(key)
	return len(name) > 0 && f.hide(string(name))
}

func (f appFilter) Get(key []byte) ([]byte, bool) {
	if f.hidden(key) {
		return nil, false
	}
	return f.all.Get(key)
}

func (f appFilter) Scan(from, to []byte, fn func(key, value []byte) bool) {
	f.all.Scan(from, to, func(key, value []byte) bool { return f.hidden(key) || fn(key, value) })
}

func (f appFilter) Last(from, to []byte) ([]byte, bool) {
	for {
		key, ok := f.all.Last(from, to)
		if !ok || !f.hidden(key) {
			return key, ok
		}
		_, end := f.cut(key) // continue before the first key of the app or room in this table
		if to = bytes.Clone(key[:end]); bytes.Compare(to, from) <= 0 {
			return nil, false
		}
	}
}
