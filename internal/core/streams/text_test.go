package streams

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
)

func TestWriteByOffset(t *testing.T) {
	var text growingText
	for _, step := range []struct {
		offset     uint32
		text, want string
		fits, ok   bool
	}{
		{0, "añ", "añ", true, true},
		{0, "añ", "añ", true, true},    // a retry
		{5, "gap", "añ", true, true},   // after a lost append
		{2, "ñb", "añ", false, false},  // the offset counts characters, not bytes
		{1, "ñb", "añb", true, true},   // overlaps
		{4, "世界", "añb世", false, true}, // cut between characters
	} {
		fits, err := text.write(step.offset, step.text, 8)
		if string(text.raw) != step.want || fits != step.fits || (err == nil) != step.ok {
			t.Errorf("%+v: got %q, %v, %v", step, text.raw, fits, err)
		}
	}
}

// However a text is cut into appends, readers see a prefix of the filtered whole.
func TestReleasedTextIsFiltered(t *testing.T) {
	filter := wordfilter.New([]string{"darn", "ass", "very bad phrase", "坏蛋"}, []string{"*.junk.example"})
	mask := func(text string) (string, int) { masked, _ := filter.Mask(text); return masked, -1 }
	words := []string{"darn ", "assistant ", "class ", "ass ", "very ", "bad ", "phrase ", "very bad phrase ", "坏", "蛋", "好的，", "fine. ",
		" https://" + strings.Repeat("long-label.", 9) + "junk.example/path "}
	random := rand.New(rand.NewPCG(1, 2))
	for range 30 {
		var whole strings.Builder
		for range 100 {
			whole.WriteString(words[random.IntN(len(words))])
		}
		var text growingText
		seen := ""
		for rest := []rune(whole.String()); len(rest) > 0; {
			n := min(len(rest), 1+random.IntN(12))
			if _, err := text.write(uint32(len(text.raw)), string(rest[:n]), 1<<20); err != nil {
				t.Fatal(err)
			}
			seen, rest = seen+text.release(mask), rest[n:]
		}
		want, _ := mask(whole.String())
		if !strings.HasPrefix(want, seen) || utf8.RuneCountInString(want[len(seen):]) > maxLink {
			t.Fatalf("readers see\n%q\nof\n%q", seen, want)
		}
	}
}

func TestRejectedWordStopsRelease(t *testing.T) {
	reject := func(text string) (string, int) { return text, strings.Index(text, "darn") }
	var text growingText
	seen := ""
	for _, part := range []string{"so far so good, da", "rn ", strings.Repeat("more ", 200)} {
		_, _ = text.write(uint32(len(text.raw)), part, 1<<20)
		seen += text.release(reject)
	}
	if seen != "so far so good, " {
		t.Errorf("readers see %q", seen)
	}
}
