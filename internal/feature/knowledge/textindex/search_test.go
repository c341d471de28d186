package textindex

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func indexOf(passages ...string) *Index[string] {
	ix := new(Index[string])
	ix.Update(nil, passages, strings.Clone)
	return ix
}

func TestBM25MatchesTheFormula(t *testing.T) {
	hits := indexOf("cat cat dog", "dog", "bird bird").Search(Query[string]{Text: "Cats cat", Limit: 5})
	want := math.Log(1+2.5/1.5) * 2 * 2.2 / (2 + 1.2*(0.25+0.75*3/2))
	if len(hits) != 1 || math.Abs(hits[0].Score-want) > 1e-9 {
		t.Errorf("got %v, want one hit with %v", hits, want)
	}
	if hits := indexOf().Search(Query[string]{Text: "cat", Limit: 5}); hits != nil {
		t.Errorf("an empty index has %v", hits)
	}
}

func TestUpdatesEqualARebuild(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func() string { return fmt.Sprint("w", r.IntN(20), " ") }
	ix, live := indexOf(), []string{}
	for range 50 {
		gone, added := word(), []string{word() + word() + word(), strings.Repeat(word(), 80), word()}
		keep := func(p string) bool { return !strings.HasPrefix(p, gone) }
		ix.Update(keep, added, strings.Clone)
		live = append(slices.DeleteFunc(live, func(p string) bool { return !keep(p) }), added...)
		q := Query[string]{Text: word() + word(), Limit: 1000}
		want := indexOf(live...).Search(q)
		q.Limit = 3
		if got := ix.Search(q); !slices.Equal(got, want[:min(3, len(want))]) {
			t.Fatalf("got %v, want the first of %v", got, want)
		}
	}
}

func TestVectorsAddToWords(t *testing.T) {
	vectors := map[string]Vector{
		"money back": NewVector([]float32{0.9, 0.1, 0}), "opening hours": NewVector([]float32{0, 1, 0}),
		"error code e42": NewVector([]float32{0, 0, -3}), "other dimensions": NewVector([]float32{1}),
	}
	ix := indexOf("opening hours", "money back", "error code e42", "other dimensions", "no vector")
	for text, want := range map[string][]string{"refund": {"money back"}, "error e42": {"error code e42", "money back"}} {
		var got []string
		for _, h := range ix.Search(Query[string]{Text: text, Limit: 5, Vector: NewVector([]float32{1, 0, 0}), VectorOf: func(p string) Vector { return vectors[p] }}) {
			got = append(got, h.Passage)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s finds %q, want %q", text, got, want)
		}
	}
}

func TestSplit(t *testing.T) {
	p := strings.TrimSpace(strings.Repeat("Some words here. ", 45))
	code := "```sh\n# a comment\n\nls\n```"
	got := Split("# Guide\n\n## Setup\n" + p + "\n\n" + p + "\n" + code + "\n\nUse\n---\n" + p + "\n# Last")
	want := []Chunk{
		{"", "# Guide\n\n## Setup\n" + p}, {"# Guide\n## Setup\n", p + "\n" + code}, {"# Guide\n", "Use\n---\n" + p}, {"", "# Last"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q,\nwant %q", got, want)
	}
	for text, end := range map[string]string{strings.Repeat(p+" ", 10): "here.", strings.Repeat("这是一个不太长的句子。", 200): "。"} {
		chunks := Split(text)
		if len(chunks) < 4 || slices.ContainsFunc(chunks, func(c Chunk) bool { return !strings.HasSuffix(c.Body, end) }) {
			t.Errorf("a long paragraph gives %q", chunks)
		}
	}
}
