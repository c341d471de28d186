package oracle

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/txtar"
)

var update = flag.Bool("update", false, "write what is found into testdata")

// TestRules reads histories and what must be reported of them: each rule is
// broken at least once, and a sound history passes. Whatever is found must be
// found again in its proof alone.
func TestRules(t *testing.T) {
	const file = "testdata/rules.txtar"
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	broken := map[Rule]bool{}
	for i := 0; i+1 < len(archive.Files); i += 2 {
		name, _ := strings.CutSuffix(archive.Files[i].Name, ".history")
		t.Run(name, func(t *testing.T) {
			if want := name + ".want"; archive.Files[i+1].Name != want {
				t.Fatalf("%s follows, not %s", archive.Files[i+1].Name, want)
			}
			var h History
			if err := h.Decode(bytes.NewReader(archive.Files[i].Data)); err != nil {
				t.Fatal(err)
			}
			found := Check(&h)
			proved(t, found)
			for _, f := range found {
				broken[f.Rule] = broken[f.Rule] || !f.Undecided
			}
			got := []byte(Report(found))
			if *update {
				archive.Files[i+1].Data = got
			}
			if want := archive.Files[i+1].Data; !bytes.Equal(got, want) {
				t.Errorf("found\n%swant\n%s", got, want)
			}
		})
	}
	for rule := Stored; rule <= Bounds; rule++ {
		if !broken[rule] {
			t.Errorf("no history breaks the rule %v", rule)
		}
	}
	if *update {
		if err := os.WriteFile(file, txtar.Format(archive), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// proved checks that each finding is found again, word for word, in the records
// that prove it, and that those are few. What is undecided names what nobody
// saw, of which no few records can say that it is all.
func proved(t *testing.T, found []Finding) {
	t.Helper()
	for _, f := range found {
		if len(f.Proof) == 0 && strings.HasPrefix(f.Text, "and ") {
			continue
		}
		var h History
		h.Add(f.Proof...)
		again := Check(&h, f.Rule)
		if !slices.ContainsFunc(again, func(g Finding) bool { return g.Text == f.Text || g.Undecided && f.Undecided }) {
			t.Errorf("%v\nis not in its proof, where is found\n%v", f, Report(again))
		}
		if len(f.Proof) > 5 {
			t.Errorf("%v: a proof of %d records", f, len(f.Proof))
		}
	}
}

func TestEncodeAndDecode(t *testing.T) {
	archive, err := txtar.ParseFile("testdata/rules.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range archive.Files {
		var h, again History
		var once, twice bytes.Buffer
		if !strings.HasSuffix(file.Name, ".history") {
			continue
		}
		for _, err := range []error{h.Decode(bytes.NewReader(file.Data)), h.Encode(&once)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		lines := func(b []byte) []string { return slices.Sorted(strings.Lines(string(b))) }
		if got, want := lines(once.Bytes()), lines(file.Data); !slices.Equal(got, want) {
			t.Errorf("%s\nbecame\n%s", want, got)
		}
		for _, err := range []error{again.Decode(bytes.NewReader(once.Bytes())), again.clone().Encode(&twice)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		if once.String() != twice.String() {
			t.Errorf("%s\nbecame\n%s", &once, &twice)
		}
	}
	for text, want := range map[string]string{
		`{"send":{"room":"x","id":"1","outcome":"lost"}}`:  `record 1: a send ends`,
		"{\"state\":{}}\n{}":                               `record 2: 0 records`,
		`{"seen":{"observer":"x","sequence":1}}`:           `record 1: json: unknown field`,
		`{"seen":{"observer":"x"},"read":{"observer":""}}`: `record 1: 2 records`,
		`{"seen":`: `record 1: unexpected EOF`,
	} {
		if err := new(History).Decode(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// A history that was taken from a recorder stays as it is while more is
// recorded, and everyone's cursor is known meanwhile.
func TestRecorder(t *testing.T) {
	var r Recorder
	var all sync.WaitGroup
	const seqs = 1000
	for _, observer := range []string{"fra", "iad", "sin"} {
		all.Go(func() {
			for seq := uint64(1); seq <= seqs; seq++ {
				r.Add(Seen{Observer: observer, App: "demo", Room: "lobby", Seq: seq, User: "u", ID: fmt.Sprint(seq), At: int64(seq)})
				if got := r.Cursor(observer, "demo", "lobby"); got != seq {
					t.Errorf("%s is at %d, want %d", observer, got, seq)
				}
			}
		})
	}
	text := func(h *History) string {
		var b strings.Builder
		if err := h.Encode(&b); err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	for range 20 {
		h := r.History()
		before := text(h)
		r.Add(Follow{Observer: "late", App: "demo", Room: "lobby", After: 7})
		if found := Check(h, Dense, Once, OneOrder); len(found) > 0 {
			t.Error(Report(found))
		}
		if text(h) != before {
			t.Error("a history changes after it was taken")
		}
	}
	all.Wait()
	if n := strings.Count(text(r.History()), "\n"); n != 3*seqs+1 {
		t.Errorf("%d records, want %d", n, 3*seqs+1)
	}
	if got := r.Cursor("late", "demo", "lobby"); got != 7 {
		t.Errorf("who follows after 7 is at %d", got)
	}
	if got := r.Cursor("nobody", "demo", "lobby"); got != 0 {
		t.Errorf("nobody is at %d", got)
	}
}
