package index

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"strings"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The derived data of a group has these tables. A key is the table, the app and a zero byte, followed
// by what is given here. room ends with a zero byte too.
const (
	tableKey    = 'K' // nothing → formatVersion, and the app's hash key under its content key
	tableHeader = 'H' // room → header
	tablePage   = 'P' // room, the seq before a segment, a page number → postings
	tableTag    = 'T' // a tag's hash, room → nothing
	tableRoom   = 'R' // room, a tag's hash → nothing; it lists what to delete from tableTag
	tableWord   = 'W' // a listed hash, a channel → nothing; the channel's postings say what to delete
)

var tables = []byte{tableKey, tableHeader, tablePage, tableTag, tableRoom, tableWord}

// formatVersion covers all tables, and the meaning of all keys. An index of another version is built anew.
const formatVersion = 4

func appKey(table byte, app string) []byte { return append(append([]byte{table}, app...), 0) }

func roomKey(table byte, id room.ID) []byte {
	return append(append(appKey(table, id.App), id.Room...), 0)
}

// roomOf returns the room of a key in tableHeader.
func roomOf(key []byte) room.ID {
	app, name, _ := strings.Cut(string(key[1:len(key)-1]), "\x00")
	return room.ID{App: app, Room: name}
}

// scanPrefix visits the keys with a prefix, which must end with a zero byte or be a table.
func scanPrefix(r consensus.Reader, prefix []byte, fn func(key, value []byte) bool) {
	end := bytes.Clone(prefix)
	end[len(end)-1]++
	r.Scan(prefix, end, fn)
}

// A header describes the index of one room, which covers the events up to the end of its last segment.
type header struct {
	epoch    uint64
	stay     uint32
	channel  bool   // see IsChannel
	msgID    string // of that event; it depends on all earlier ones
	segments []*segment
}

func (h *header) head() uint64 {
	if len(h.segments) == 0 {
		return 0
	}
	return h.segments[len(h.segments)-1].upto
}

func (h *header) encode() []byte {
	stay := uint64(h.stay) << 1
	if h.channel {
		stay++
	}
	b := binary.AppendUvarint(binary.AppendUvarint(nil, h.epoch), stay)
	b = binary.AppendUvarint(b, uint64(len(h.segments)))
	for _, s := range h.segments {
		flags := uint64(s.pageBits) << 1
		if s.unreadable {
			flags++
		}
		b = binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(b, s.upto), s.asOf), flags)
	}
	return append(b, h.msgID...)
}

// loadHeader returns a room's header, or an empty one.
func loadHeader(derived consensus.Reader, id room.ID) (h header, found bool) {
	b, found := derived.Get(roomKey(tableHeader, id))
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[max(n, 0):]
		return v
	}
	epoch, stay := next(), next()
	h.epoch, h.stay, h.channel = epoch, uint32(stay>>1), stay&1 == 1
	for n := next(); n > 0 && len(b) > 0; n-- {
		s := &segment{after: h.head(), upto: next(), asOf: next()}
		flags := next()
		s.pageBits, s.unreadable = int(flags>>1), flags&1 == 1
		h.segments = append(h.segments, s)
	}
	h.msgID = string(b)
	return h, found
}

// describes reports whether a room still has the indexed history. It may have another one after a move,
// a recovery with loss, a restore, or a removal and re-creation. A room that becomes a channel, or
// ceases to be one, needs other hashes.
func (h *header) describes(r room.Reader, id room.ID, state *room.State) bool {
	switch head := h.head(); {
	case h.epoch != room.Epoch(r, id) || h.stay != state.Stay || h.channel != IsChannel(state):
		return false
	case state.Deleted || head > state.Head:
		return false
	case head == state.Head:
		return h.msgID == state.MsgID()
	}
	events := room.Read(r, id, h.head()-1, 1, 0)
	if len(events) == 0 {
		return false
	}
	e, err := wire.DecodeEvent(events[0])
	return err == nil && e.MsgId == h.msgID
}

// Keys are stored only as keyed hashes. For an encrypted app, they tell nothing without its content key.

const keyName, keyBytes = "index", 16

func (x *Index) newKeyRecord(app string) []byte {
	key := make([]byte, keyBytes)
	_, _ = rand.Read(key) // it never fails
	return append([]byte{formatVersion}, x.cfg.Ring().SealData(app, keyName, key, x.cfg.Now())...)
}

// cipherOf returns the hash key in a record, or nil if this node cannot use it.
func (x *Index) cipherOf(app string, record []byte) cipher.Block {
	if len(record) == 0 || record[0] != formatVersion {
		return nil
	}
	if known, ok := x.ciphers.Load(string(record)); ok {
		return known.(cipher.Block)
	}
	key, err := x.cfg.Ring().OpenData(app, keyName, record[1:])
	if err != nil {
		return nil
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil
	}
	x.ciphers.Store(string(record), block)
	return block
}

// isCurrent reports whether a record is usable, and protected as the app's new messages are.
func (x *Index) isCurrent(app string, record []byte) bool {
	return x.cipherOf(app, record) != nil && !x.cfg.Ring().Older(app, record[1:], x.cfg.Now())
}

// A hasher hashes the keys of one room. Equal words of different rooms get unrelated hashes,
// unless both are channels.
type hasher struct {
	block cipher.Block
	salt  uint64
	buf   [aes.BlockSize]byte
}

func newHasher(block cipher.Block, name string) *hasher {
	return &hasher{block: block, salt: uint64(NewTag(name)) | 1}
}

// hasher returns the hasher of the header's room.
func (h *header) hasher(block cipher.Block, id room.ID) *hasher {
	if h.channel {
		return newHasher(block, "")
	}
	return newHasher(block, id.Room)
}

func (h *hasher) sum(key, salt uint64) uint64 {
	binary.BigEndian.PutUint64(h.buf[:], key)
	binary.BigEndian.PutUint64(h.buf[8:], salt)
	h.block.Encrypt(h.buf[:], h.buf[:])
	return binary.BigEndian.Uint64(h.buf[:])
}

// ofKey returns the hash in a posting. It keeps the key's bit Listed.
func (h *hasher) ofKey(key uint64) uint32 {
	return uint32(h.sum(key, h.salt)>>(64-hashBits)&^Listed | key&Listed)
}

// ofTag returns the hash in tableTag and tableRoom, which is the same for all rooms.
func (h *hasher) ofTag(t Tag) []byte { return binary.BigEndian.AppendUint64(nil, h.sum(uint64(t), 0)) }

func tagPrefix(app string, hash []byte) []byte {
	return append(append(appKey(tableTag, app), hash...), 0)
}
