package mention

import (
	"maps"
	"slices"
	"testing"
)

const odo = "7c1e52aa-90b4-4f0e-8d3c-5b6a7e8f9a01"

func TestReplace(t *testing.T) {
	names := map[string]string{odo: "Odo $1", "ann": "@bob", "bob": "Bob", "ann.lee": "Ann Lee", "x.@bob": "X", "nameless": ""}
	for text, want := range map[string]string{
		"@" + odo + ", sign":         "@Odo $1, sign",
		"请＠" + odo + "看":             "请@Odo $1看",
		"@ann.lee and @ann.":         "@Ann Lee and @@bob.",
		"@x.@bob":                    "@X",
		"`@bob` me@bob a.org/@bob @": "`@bob` me@bob a.org/@bob @",
		"@bobby @bob-2 @nameless":    "@bobby @bob-2 @nameless",
	} {
		if got := Replace(text, slices.Collect(maps.Keys(names)), names); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestPreviews(t *testing.T) {
	if got := Guess("@auth0|42: 请@" + odo + "看 `@code` a@b.org @auth0|42 @ann+x@example.com."); !slices.Equal(got, []string{"auth0|42", odo, "ann+x@example.com"}) {
		t.Errorf("guessed %q", got)
	}
	if cut, whole := TrimCut("hi @"+odo[:35]), TrimCut("@"+odo); cut != "hi @…" || whole != "@"+odo {
		t.Errorf("trimmed to %q and %q", cut, whole)
	}
}
