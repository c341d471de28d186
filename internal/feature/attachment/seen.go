package attachment

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"github.com/starling-im/starling/blob"
)

// seenVersion is the first byte of a stored list of marks.
const seenVersion = 1

// seenMarks remembers, by group, the attachments of which this node's audits have found a copy. Any
// user can send the ID of a file that never existed, so only these are reported as lost.
type seenMarks struct {
	folder blob.Folder

	mu     sync.Mutex
	groups map[uint32][]uint64 // sorted

	unsaved sync.Map // the groups whose marks differ from the stored ones
}

// markOf returns a keyed hash that identifies the attachment of one message.
func (s *Service) markOf(ref fileRef, seq uint64) uint64 {
	h := hmac.New(sha256.New, s.cfg.Keyring.Initial())
	fmt.Fprintf(h, "seen file %q %q %q %s %d", ref.App, s.appID(ref.App), ref.Room, ref.File, seq)
	return binary.BigEndian.Uint64(h.Sum(nil))
}

func (m *seenMarks) load(group uint32) []uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	marks, loaded := m.groups[group]
	if !loaded {
		marks = readMarks(m.folder, fmt.Sprint(group)) // without the list, a lost file is reported as missing
		m.groups[group] = marks
	}
	return marks
}

func (m *seenMarks) has(group uint32, mark uint64) bool {
	_, found := slices.BinarySearch(m.load(group), mark)
	return found
}

// replace sets the marks of a group, and with persist also stores them.
func (m *seenMarks) replace(ctx context.Context, group uint32, marks []uint64, persist bool) (err error) {
	if slices.Sort(marks); !slices.Equal(marks, m.load(group)) {
		m.unsaved.Store(group, true)
	}
	if _, unsaved := m.unsaved.Load(group); unsaved && persist {
		if err = m.folder.Put(ctx, fmt.Sprint(group), encodeMarks(marks)); err == nil {
			m.unsaved.Delete(group)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.groups[group] = marks
	return err
}

// readMarks returns a stored list, or nil if it is unreadable.
func readMarks(folder blob.Folder, name string) (marks []uint64) {
	if data, _ := folder.Get(context.Background(), name); len(data) > 0 && data[0] == seenVersion {
		for data = data[1:]; len(data) >= 8; data = data[8:] {
			marks = append(marks, binary.BigEndian.Uint64(data))
		}
	}
	return marks
}

func encodeMarks(marks []uint64) []byte {
	data := []byte{seenVersion}
	for _, mark := range marks {
		data = binary.BigEndian.AppendUint64(data, mark)
	}
	return data
}
