// Package linkframes builds node-to-node frames from recorded chat, to train and evaluate
// compression dictionaries. Only tests and the trainer use it.
package linkframes

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Record is one line of a recorded chat. Dialogues have Lang, Dialog and Turn
// instead of Room and From.
type Record struct {
	T                      int64 // Unix milliseconds
	Room, From, Kind, Text string
	Lang, Dialog           string
	Turn                   int
}

// ReadFile reads the records of a file, plain or compressed with gzip.
func ReadFile(path string) (records []Record, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	in := io.Reader(f)
	if filepath.Ext(path) == ".gz" {
		if in, err = gzip.NewReader(f); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	for dec := json.NewDecoder(bufio.NewReader(in)); ; {
		var r Record
		switch err := dec.Decode(&r); {
		case err == io.EOF:
			return records, nil
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if r.Lang != "" {
			r.Room, r.From, r.Kind = "lang/"+r.Lang, fmt.Sprintf("%s-%d", r.Lang, r.Turn%7), "message"
		}
		records = append(records, r)
	}
}

// Message is a record in the two encodings that nodes exchange: the sender's command, and the event
// that subscribers receive.
type Message struct {
	Room           string
	Command, Event []byte
}

var kinds = map[string]room.Kind{"message": room.Message, "action": room.Action, "join": room.Join, "leave": room.Leave}

// Messages applies the records in order to rooms of the app "demo", with UUIDv7 message IDs like
// those of the Go SDK. It skips records that a room rejects.
func Messages(records []Record) []Message {
	rng := rand.New(rand.NewPCG(1, 2))
	rooms := make(map[string]room.State)
	out := make([]Message, 0, len(records))
	for i, r := range records {
		at := r.T
		if at == 0 {
			at = 1_700_000_000_000 + int64(i)*700 // dialogues have no time
		}
		c := room.Command{
			ID: room.ID{App: "demo", Room: r.Room}, User: r.From, ClientMsgID: uuid7(rng, at),
			Kind: kinds[r.Kind], Content: r.Text, Access: room.Open,
		}
		next, done := rooms[r.Room].Apply(c, at+40, emptyFacts{})
		if done.Event.Seq == 0 {
			continue // rejected, for example because a name is missing
		}
		rooms[r.Room] = next
		e := done.Event
		out = append(out, Message{Room: r.Room, Command: c.Append(nil), Event: wire.EncodeRoomEvent(&e)})
	}
	return out
}

// emptyFacts describes a room with no earlier messages and no members.
type emptyFacts struct{ room.Facts }

func (emptyFacts) Receipt(string, string) (room.Receipt, bool) { return room.Receipt{}, false }
func (emptyFacts) Standing(string) room.Standing               { return room.Standing{Role: room.Outsider} }

// uuid7 returns a version 7 UUID (RFC 9562) for a time in Unix milliseconds.
func uuid7(rng *rand.Rand, at int64) string {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(at)<<16|0x7000|rng.Uint64N(1<<12))
	binary.BigEndian.PutUint64(b[8:], 1<<63|rng.Uint64()>>2)
	s := hex.EncodeToString(b[:])
	return strings.Join([]string{s[:8], s[8:12], s[12:16], s[16:20], s[20:]}, "-")
}

// Events groups each room's encoded events into batches of n, as a subscriber receives them.
func Events(messages []Message, n int) (frames [][][]byte) {
	open := make(map[string][][]byte)
	for _, m := range messages {
		if open[m.Room] = append(open[m.Room], m.Event); len(open[m.Room]) == n {
			frames = append(frames, open[m.Room])
			delete(open, m.Room)
		}
	}
	return frames
}

// Proposals returns one Propose frame per message, as sent to a group's leader.
func Proposals(messages []Message) (frames []*wire.Frame) {
	for i, m := range messages {
		frames = append(frames, &wire.Frame{Id: uint64(1000 + i), Body: &wire.Frame_Propose{Propose: &wire.Propose{
			Group: uint32(1 + i%12), Command: m.Command, Attempt: 3,
		}}})
	}
	return frames
}

// Appends returns AppendEntries messages with n commands each, as a leader sends them to a voter.
// The entries use the encoding of package consensus.
func Appends(messages []Message, n int) (frames []*wire.RaftMessage) {
	rng := rand.New(rand.NewPCG(3, 4))
	epoch := rng.Uint64()
	for i := 0; i+n <= len(messages); i += n {
		at := uint64(1_700_000_000_000 + 100*i)
		data := binary.AppendUvarint([]byte{1}, at)
		data = binary.BigEndian.AppendUint64(data, epoch)
		data = binary.AppendUvarint(data, uint64(i))
		data = binary.AppendUvarint(data, uint64(n))
		for _, m := range messages[i : i+n] {
			data = append(binary.AppendUvarint(data, uint64(len(m.Command))), m.Command...)
		}
		index := uint64(5000 + i)
		frames = append(frames, &wire.RaftMessage{Group: uint32(1 + i%12), Id: rng.Uint64(), Body: &wire.RaftMessage_Append{Append: &wire.AppendEntries{
			Term: 4, PrevLogIndex: index, PrevLogTerm: 4, LeaderCommit: index,
			Entries: []*wire.LogEntry{{Index: index + 1, Term: 4, Data: data, AppendedAtNs: int64(at) * 1e6}},
		}}})
	}
	return frames
}

// Payload returns an encoded frame without its header.
func Payload(frame []byte) []byte { return frame[6:] }
