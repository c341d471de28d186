package consensus

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"net"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// FuzzDecodeMeta checks that any snapshot record is rejected or round-trips.
func FuzzDecodeMeta(f *testing.F) {
	c := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}}}
	f.Add(encodeMeta(newMeta(7, 2, c, 1), "file"))
	f.Add(encodeMeta(newMeta(7, 2, c, 1), "")[:9])
	f.Add([]byte{snapshotVersion, 7, 2, 1, 1, 0xc1, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, file, err := decodeMeta(b)
		if err != nil {
			return
		}
		if again, name, err := decodeMeta(encodeMeta(m, file)); err != nil || name != file || !reflect.DeepEqual(again, m) {
			t.Fatalf("%+v becomes %+v, %v", m, again, err)
		}
	})
}

// FuzzReadWatermarks reads arbitrary watermark files. It appends a valid checksum, so that the
// decoder is reached.
func FuzzReadWatermarks(f *testing.F) {
	g := &watermarkStore{incarnation: 3, groups: map[uint32]*watermark{1: {writes: 5, synced: 4, entry: logID{2, 9}, loss: lossCertain}, 7: {}}}
	whole := g.encode()
	f.Add(whole[:len(whole)-4])
	f.Add(whole[:watermarkHeaderBytes])
	f.Fuzz(func(t *testing.T, b []byte) {
		fs := vfs.NewMem()
		file, err := fs.Create("tip.0", vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := file.Write(binary.BigEndian.AppendUint32(bytes.Clone(b), crc32.Checksum(b, castagnoli))); err != nil {
			t.Fatal(err)
		}
		got, err := readWatermarks(fs, "tip.0")
		if err != nil || got == nil {
			return
		}
		body := got.encode()
		if again := decodeWatermarks(body, len(got.groups)); again.incarnation != got.incarnation || !reflect.DeepEqual(again.groups, got.groups) {
			t.Fatalf("%+v becomes %+v", got, again)
		}
	})
}

// FuzzServe sends arbitrary Raft messages and snapshots from a faulty peer. The host may reject
// them, but must not crash.
func FuzzServe(f *testing.F) {
	add := func(snapshot []byte, all ...*wire.RaftMessage) {
		var b []byte
		for _, m := range all {
			b = wire.AppendMessage(b, m)
		}
		f.Add(b, snapshot)
	}
	entry := func(index uint64, kind raft.LogType, data string) *wire.RaftMessage {
		return &wire.RaftMessage{Group: 1, Id: index, Body: &wire.RaftMessage_Append{Append: &wire.AppendEntries{
			Term: 9, PrevLogIndex: index - 1, PrevLogTerm: min(index-1, 1), LeaderCommit: index, Entries: []*wire.LogEntry{{Index: index, Term: 9, Type: uint32(kind), Data: []byte(data)}},
		}}}
	}
	install := func(configuration []byte, data string) []byte {
		return append(wire.AppendMessage(nil, &wire.RaftMessage{Group: 1, Id: 1, Body: &wire.RaftMessage_Snapshot{Snapshot: &wire.InstallSnapshot{
			Term: 9, LastLogIndex: 50, LastLogTerm: 9, Configuration: configuration, SizeBytes: uint64(len(data)),
		}}}), data...)
	}
	good := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "x", Address: "x"}}})
	add(install(good, "no snapshot"), entry(2, raft.LogCommand, "no command"))
	add(install([]byte("no configuration"), "x"))
	add(nil, entry(2, raft.LogConfiguration, "no configuration"))
	add(nil, entry(2, raft.LogConfiguration, string(good)), entry(3, 77, ""))
	add(nil, &wire.RaftMessage{Body: &wire.RaftMessage_Beats{Beats: &wire.Beats{Beats: []*wire.Beat{{Group: 1, Term: 1 << 63}, {Group: 8}}}}},
		&wire.RaftMessage{Group: 1, Id: 3, Body: &wire.RaftMessage_FindTip{FindTip: &wire.FindTip{}}},
		&wire.RaftMessage{Group: 1, Id: 4, Body: &wire.RaftMessage_FindPlace{FindPlace: &wire.FindPlace{}}},
		&wire.RaftMessage{Group: 1, Id: 5, Body: &wire.RaftMessage_Vote{Vote: &wire.RequestVote{Term: 12}}},
		&wire.RaftMessage{Group: 1, Id: 1, Body: &wire.RaftMessage_VoteReply{}})
	f.Fuzz(func(t *testing.T, raw, snapshot []byte) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, nil, "a")
			c.start("a", Group{ID: 1, Voters: []string{"a", "x"}})
			defer c.stopAll()
			handshake := wire.AppendMessage(nil, &wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{Life: 1, Nonce: 1}}})
			serveBytes(func(s Stream) { _ = c.host("a").Serve("x", s) }, append(handshake, raw...))
			serveBytes(func(s Stream) { _ = c.host("a").ServeSnapshot("x", s) }, snapshot)
		})
	})
}

// serveBytes serves a stream on which the peer writes raw and disconnects a second later.
func serveBytes(serve func(Stream), raw []byte) {
	here, there := net.Pipe()
	done := make(chan struct{})
	go func() { defer close(done); serve(here) }()
	_, _ = there.Write(raw)
	time.Sleep(time.Second)
	_ = there.Close()
	<-done
}
