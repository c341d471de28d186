package simcluster

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// Line is one message of a chat log: its sender, text, room and offset from the start.
type Line struct {
	At         time.Duration
	Room, From string
	Text       string
}

// TheLogs returns perRoom messages of each room in chat/chat_irc.jsonl.gz in the directory
// STARLING_DATA, starting at its middle, or else the bundled sample, dealt round-robin to a few
// rooms. All rooms start together, and pauses are capped at longest.
func TheLogs(t *testing.T, perRoom int, longest time.Duration) (all []Line) {
	t.Helper()
	type record struct {
		T                      int64
		Room, From, Kind, Text string
	}
	name := filepath.Join(RepoRoot, "cmd", "edge-node", "testdata", "sample.jsonl")
	folder := os.Getenv("STARLING_DATA")
	if folder != "" {
		name = filepath.Join(folder, "chat", "chat_irc.jsonl.gz")
	}
	f, err := os.Open(name)
	OK(t, err)
	defer f.Close()
	var r io.Reader = f
	if folder != "" {
		r, err = gzip.NewReader(f)
		OK(t, err)
	}
	said := map[string][]record{}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for i := 0; lines.Scan(); i++ {
		var x record
		OK(t, json.Unmarshal(lines.Bytes(), &x))
		if folder == "" {
			x.Room = fmt.Sprint(x.Room, i%5)
		}
		if x.Kind == "message" && x.Text != "" {
			said[x.Room] = append(said[x.Room], x)
		}
	}
	OK(t, lines.Err())
	for name, records := range said {
		if folder != "" {
			records = records[len(records)/2:]
		}
		at := time.Duration(0)
		for i, x := range records[:min(perRoom, len(records))] {
			if i > 0 {
				at += min(longest, time.Duration(x.T-records[i-1].T)*time.Millisecond)
			}
			all = append(all, Line{at, name, x.From, x.Text})
		}
	}
	slices.SortFunc(all, func(a, b Line) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Room, b.Room)) })
	return all
}

// RegionOf returns a user's region.
func RegionOf(user string, regions int) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(user))
	return int(h.Sum32() % uint32(regions))
}

// Itself records an event that the mesh generated in a room and no client sent.
func Itself(rec *oracle.Recorder, app string, e client.Event) {
	if e.User == directory.SystemApp {
		rec.Add(oracle.Send{App: app, Room: e.Room, User: e.User, ID: e.ID, Outcome: oracle.Unknown})
	}
}

// StewardName is the user ID of an app's server.
const StewardName = "steward"

// actsAs returns the other users that a user's token may act as.
func (w *World) actsAs(user string) string {
	if user == StewardName {
		return "*"
	}
	return w.ActAs
}

// NewestHost returns the address of the client that was dialed last, given its region.
func (w *World) NewestHost(region int) string { return fmt.Sprintf("10.0.%d.%d", region, 10+w.Next) }

// Entry formats an inbox entry.
func Entry(room string, unread int, mentions []uint64, last *client.Glimpse) string {
	if last == nil {
		last = new(client.Glimpse)
	}
	return fmt.Sprintf("%s: %d unread, for them %d; last is %d of %s, %.20q", room, unread, mentions, last.Seq, last.User, last.Text)
}

// Shortages leave a disk at each level of package budget.
var Shortages = map[string]simdisk.Filling{
	"low":      {Size: 20 << 30, Free: 1450 << 20},
	"no-files": {Size: 20 << 30, Free: 950 << 20},
	"full":     {Size: 20 << 30, Free: 500 << 20},
	"critical": {Size: 20 << 30, Free: 100 << 20},
}

// Place is a room of an app.
type Place struct{ App, Room string }
