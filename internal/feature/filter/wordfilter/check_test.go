package wordfilter

import (
	"slices"
	"strings"
	"testing"
)

func TestInvalidWords(t *testing.T) {
	for reason, entries := range map[string][]string{
		"is empty":           {"", " "},
		"UTF-8":              {"bl\xf6d", "bl\ufffdd"},
		"control character":  {"a\tb", "d\x00a\x00"},
		"limit is 128":       {strings.Repeat("ab", 65)},
		"no letter":          {"*", "\u200b", "\u0e49", "* *"},
		"several entries":    {"drat, blöd", "a;b", "坏蛋、笨蛋", `"darn",`, "kiss off, buzz off, go away"},
		"quotes":             {`"darn"`},
		"regular expression": {`\bdarn\b`, "d.*n", "darn.*", "^darn$", "/darn/i", "d[a4]rn", "(darn|heck)"},
		"no listed word":     {"!darn"},
	} {
		for _, entry := range entries {
			if err := Check([]string{"fine", entry}, nil); err == nil || !strings.Contains(err.Error(), reason) || !strings.HasPrefix(err.Error(), "word 2 ") {
				t.Errorf("%q: got %v, want word 2 and %q", entry, err, reason)
			}
		}
	}
	if err := Check([]string{"darn", "!darn"}, nil); err == nil || !strings.Contains(err.Error(), "never matches") {
		t.Errorf("a word with itself as an exception: %v", err)
	}
	if err := Check([]string{"over the top, by far", " darn ", ";)", "!!!", "$$$", "\ufeffheck"}, nil); err != nil {
		t.Error(err)
	}
}

func TestInvalidDomains(t *testing.T) {
	for reason, entries := range map[string][]string{
		"has a path":        {"junk.example/x", "https://junk.example/?a"},
		"has a port":        {"junk.example:80", "me@junk.example", "[2001:db8::1]"},
		"a * in the middle": {"junk.*", "*junk.example", "!*"},
		"not a domain":      {"a b.example", "a..example", "a.example,b.example", ".", "!", "junk.example-"},
		"has no dot":        {"junk"},
		"no listed domain":  {"!ok.example"},
		"also listed":       {"!fine.example"},
	} {
		for _, entry := range entries {
			if err := Check(nil, []string{"fine.example", entry}); err == nil || !strings.Contains(err.Error(), reason) {
				t.Errorf("%q: got %v, want %q", entry, err, reason)
			}
		}
	}
}

func TestErrorIsShort(t *testing.T) {
	if err := Check(slices.Repeat([]string{"*"}, 100), nil); err == nil || !strings.HasSuffix(err.Error(), "95 more entries are invalid") {
		t.Errorf("got %v", err)
	}
}
