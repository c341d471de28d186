package knowledge

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/feature/knowledge/textindex"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fakeRoom is a room with a reader that has seen every event when it happened.
type fakeRoom struct {
	*state
	t      *testing.T
	events []*wire.Event
}

func (f *fakeRoom) append(e *wire.Event) {
	e.Seq = uint64(len(f.events) + 1)
	f.events = append(f.events, e)
	if err := f.apply(e); err != nil || len(e.Content) > room.ContentBytes {
		f.t.Fatalf("a record of %d bytes: %v", len(e.Content), err)
	}
}

func (f *fakeRoom) write(records ...record.Record) {
	for _, r := range records {
		f.append(&wire.Event{Kind: wire.Kind_KIND_MESSAGE, Content: r.Encode()})
	}
}

func (f *fakeRoom) delete(ranges []seqRange) {
	for _, r := range ranges {
		for _, e := range f.events[r[0]-1 : r[1]] {
			e.Content = ""
		}
		f.append(&wire.Event{Kind: wire.Kind_KIND_RECALL, Detail: &wire.Detail{TargetSeq: r[0], UptoSeq: r[1]}})
	}
}

func whole(source, text, upload string) []admin.KnowledgeDocument {
	return []admin.KnowledgeDocument{{Source: source, Text: text, Piece: &admin.KnowledgePiece{Upload: upload, Size: len(text), SHA256: hashOf(text)}}}
}

// summary describes what searches and limits depend on.
func summary(st *state) string {
	lines := []string{fmt.Sprint(st.model, st.vectorBytes)}
	for _, d := range st.documents {
		lines = append(lines, fmt.Sprint(d.source, d.sha256, len(d.vectors)))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// With interrupted writers and late garbage collection, an early and a late reader agree with a map.
func TestReadersAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	f, want, later := &fakeRoom{state: newState(0), t: t}, map[string]string{}, time.Now()
	for step := range 200 {
		source := fmt.Sprint(strings.Repeat("<", 500), r.IntN(4))
		switch b := f.bases["kb"]; r.IntN(7) {
		case 0, 1, 2:
			text := fmt.Sprint(step, strings.Repeat("é", r.IntN(3)*maxBodyBytes/3))
			records, _, err := f.planAdd("app", "kb", whole(source, text, fmt.Sprint(step)))
			if err != nil {
				t.Fatal(err)
			}
			r.Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
			if b != nil && r.IntN(3) == 0 {
				records = records[1:]
			} else {
				want[source] = text
			}
			f.write(records...)
		case 3:
			garbage := f.garbage(later)
			ranges, _, _ := f.planRemove(admin.RemoveKnowledgeArgs{Base: "kb", Sources: []string{source}})
			f.delete(slices.Concat(garbage, ranges))
			delete(want, source)
		case 4:
			f.delete(f.garbage(later))
		case 5:
			f.write(record.Record{Kind: record.KindModel, ModelID: 1 + r.Uint64N(2)})
		case 6:
			if pending, _ := f.pending(); pending != nil {
				f.write(vectorRecords(pending[0].doc.seq, f.model.id, []embedding{{pending[0].hash, make(textindex.Vector, MaxDimensions)}})...)
			}
		}
		late, got := newState(0), map[string]string{}
		for _, e := range f.events {
			if err := late.apply(e); err != nil {
				t.Fatal(err)
			}
		}
		for _, d := range late.documents {
			got[d.source] = d.text
		}
		if !maps.Equal(got, want) || summary(late) != summary(f.state) {
			t.Fatalf("step %d: want %d documents; the late reader has\n%s\nand the early one\n%s", step, len(want), summary(late), summary(f.state))
		}
	}
	garbage := f.garbage(later)
	ranges, _, _ := f.planRemove(admin.RemoveKnowledgeArgs{Base: "kb", All: true})
	if f.delete(slices.Concat(garbage, ranges)); len(f.live) != 1 || len(f.bases)+len(f.uploads)+f.textBytes+f.vectorBytes != 0 {
		t.Errorf("after removing all: %+v", f.state)
	}
}

func TestLimits(t *testing.T) {
	f := &fakeRoom{state: newState(0), t: t}
	records, _, _ := f.planAdd("app", "kb", whole("a", "12345", "1"))
	f.write(records...)
	f.textBytes = MaxTextBytes
	_, _, tooMuch := f.planAdd("app", "kb", whole("b", "x", "2"))
	_, _, replaced := f.planAdd("app", "kb", whole("a", "54321", "3"))
	if wire.Code(tooMuch) != wire.CodeTooMany || replaced != nil {
		t.Errorf("in a full app, adding gives %v, and replacing %v", tooMuch, replaced)
	}
	for want, docs := range map[string][]admin.KnowledgeDocument{
		"1 to 500 documents": nil,
		"invalid source":     {{Source: "a\x1b", Text: "x"}},
		"given twice":        {{Source: "a", Text: "x"}, {Source: "a", Text: "y"}},
		"no text":            {{Source: "a", Text: " \n"}},
		"not text":           {{Source: "a", Text: "\x00"}},
		"split it":           {{Source: "a", Text: "x", Piece: &admin.KnowledgePiece{Upload: "1", Size: admin.MaxKnowledgeText + 1}}},
		"invalid piece":      {{Source: "a", Text: "xy", Piece: &admin.KnowledgePiece{Upload: "1", Offset: 1, Size: 2}}},
	} {
		if err := checkDocuments(docs); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := f.apply(&wire.Event{Kind: wire.Kind_KIND_MESSAGE, Content: `{"v":2}`}); wire.Code(err) != wire.CodeNewerFormat {
		t.Errorf("a newer format gives %v", err)
	}
}

func TestEvictionKeepsTheRecentlyUsed(t *testing.T) {
	s := &Service{apps: map[string]*appCopy{}}
	for app, age := range map[string]time.Duration{"idle": idleTimeout, "in use": time.Hour, "older": time.Minute, "newer": 0} {
		s.apps[app] = &appCopy{app: app, usedAt: time.Now().Add(-age)}
		s.apps[app].bytes.Store(10)
	}
	for _, c := range []struct {
		limit int64
		want  string
	}{{100, "in use,newer,older"}, {20, "in use,newer"}, {0, "in use"}} {
		s.evict(s.apps["in use"], c.limit)
		if got := strings.Join(slices.SortedFunc(maps.Keys(s.apps), cmp.Compare), ","); got != c.want {
			t.Errorf("within %d bytes: %s, want %s", c.limit, got, c.want)
		}
	}
}
