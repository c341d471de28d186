//go:build e2e

package scan

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/starling-im/starling/internal/feature/search/searchtest"
)

// fts5 prints, for each query, the numbers of the texts that match, in descending order.
const fts5 = `
import json, sqlite3, sys
texts, queries = json.load(sys.stdin)
db = sqlite3.connect(":memory:")
db.execute("create virtual table m using fts5(text)")
db.executemany("insert into m(rowid, text) values (?, ?)", enumerate(texts, 1))
json.dump([[r for r, in db.execute("select rowid from m where m match ? order by rowid desc", (q,))] for q in queries], sys.stdout)
`

// Words, phrases, prefixes and negations find the same ASCII messages as in SQLite's FTS5.
func TestAgreesWithSQLite(t *testing.T) {
	records := slices.DeleteFunc(chatRecords(t), func(r searchtest.Record) bool {
		return r.Kind != "message" || strings.ContainsFunc(r.Text, func(c rune) bool { return c > unicode.MaxASCII })
	})
	var texts, ours, theirs []string
	for _, r := range records {
		texts = append(texts, r.Text)
	}
	for _, q := range searchtest.Queries(records, 20) {
		switch first, second, _ := strings.Cut(q.Text, " "); q.Kind {
		case "from":
		case "two":
			ours, theirs = append(ours, q.Text, second+" -"+first), append(theirs, q.Text, second+" NOT "+first)
		default:
			ours, theirs = append(ours, q.Text), append(theirs, q.Text)
		}
	}
	input, err := json.Marshal([][]string{texts, theirs})
	check(t, err)
	python := exec.CommandContext(t.Context(), "python3", "-c", fts5)
	python.Stdin, python.Stderr = bytes.NewReader(input), os.Stderr
	output, err := python.Output()
	check(t, err)
	var want [][]int64
	check(t, json.Unmarshal(output, &want))

	g, e, total := newGroup(t, ""), New(Config{}), 0
	g.load(records)
	for i, query := range ours {
		var got []int64
		for _, hit := range g.search(e, request(query), math.MaxInt) {
			got = append(got, hit.TS) // the nth message has the time n
		}
		if total += len(got); !slices.Equal(got, want[i]) {
			t.Errorf("%s has %d hits, and in SQLite %d", query, len(got), len(want[i]))
		}
	}
	if t.Logf("%d queries, %d hits in %d messages", len(ours), total, len(texts)); total < len(ours) {
		t.Error("the queries found too little")
	}
}
