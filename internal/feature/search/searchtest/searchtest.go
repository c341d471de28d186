// Package searchtest reads recorded chat and derives queries from it, for the tests and benchmarks of search.
package searchtest

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
)

// Record is one line of recorded chat. Kind is message, action, join or leave.
type Record struct{ Room, From, Kind, Text, Lang string }

// Records reads a file of JSON lines, which may be compressed with gzip.
func Records(t testing.TB, file string) (records []Record) {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	plain := io.Reader(f)
	if strings.HasSuffix(file, ".gz") {
		if plain, err = gzip.NewReader(f); err != nil {
			t.Fatal(err)
		}
	}
	for in := json.NewDecoder(plain); in.More(); {
		var r Record
		if err := in.Decode(&r); err != nil {
			t.Fatal(err)
		}
		if r.Room != "" || r.Lang != "" { // the first line may name the source
			records = append(records, r)
		}
	}
	return records
}

// Words returns the runs of ASCII letters and digits in a text, in lower case.
func Words(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
}

// Query is a query of some kind, such as "phrase".
type Query struct{ Kind, Text string }

// Queries returns n queries of each kind. A rare word is drawn from the vocabulary, and
// the other words from a random message.
func Queries(records []Record, n int) (queries []Query) {
	rng, vocabulary := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	for _, r := range records {
		for _, word := range Words(r.Text) {
			vocabulary[word] = true
		}
	}
	sorted := slices.Sorted(maps.Keys(vocabulary))
	for n > 0 {
		r := records[rng.IntN(len(records))]
		words := Words(r.Text)
		if r.Kind != "message" || len(words) < 2 {
			continue
		}
		i, other := rng.IntN(len(words)-1), words[rng.IntN(len(words))]
		if len(other) < 4 {
			continue
		}
		n--
		queries = append(queries,
			Query{"rare", sorted[rng.IntN(len(sorted))]}, Query{"word", words[i]}, Query{"two", words[i] + " " + other},
			Query{"phrase", `"` + words[i] + " " + words[i+1] + `"`}, Query{"prefix", other[:4] + "*"},
			Query{"from", other + ` from:"` + r.From + `"`}, Query{"absent", other + "qzx"})
	}
	return queries
}
