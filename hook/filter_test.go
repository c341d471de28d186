package hook

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/starling-im/starling/directory"
)

func TestFilter(t *testing.T) {
	f := NewFilter(directory.Hook{Mask: true, Words: []string{"darn", "ass", "heck*", "*gate", "kiss off", "Straße", "хрен", "坏蛋", "*"}, Domains: []string{"spam.example", "Ünsinn.example"}})
	for text, want := range map[string]string{
		"":                        "",
		"a fine day":              "a fine day",
		"Darn!":                   "****!",
		"darned DARNING":          "darned DARNING",
		"as class assess 455 a55": "as class assess 455 ***",
		"asss aassss a":           "**** aassss a",
		"daaaaaarn it":            "********* it",
		"d.a.r.n, d a r n":        "*******, *******",
		"I a m here":              "I a m here",
		"da\u200brn dárn d\u0430rn ｄａｒｎ": "***** **** **** ****",
		"d4rn $%& d@rn":                     "**** $%& ****",
		"hecking heckler check":             "****ing ****ler check",
		"watergate gates":                   "water**** gates",
		"kiss   off, kiss-off, kiss me off": "**********, ********, kiss me off",
		"STRASSE straße":                    "STRASSE ******",
		"ХРЕН":                              "****",
		"你是坏蛋吗":                             "你是**吗",
		"see http://spam.example/x":         "see http://************/x",
		"a.spam。example, notspam.example":   "**************, notspam.example",
		"https://good.example@SPAM.example": "https://good.example@************",
		"ünsinn.example":                    "**************",
		"kiss, off kiss  off kissoff":       "********* ********* kissoff",
		"@darn darn$ (@$darn$) a$$":         "@**** ****$ (@$****$) ***",
		"\xff darn \xff":                    "\xff **** \xff",
	} {
		if got, ok := f.Apply(text); got != want || !ok {
			t.Errorf("%q becomes\n%q, want\n%q", text, got, want)
		}
	}
}

func TestFilterOfLinks(t *testing.T) {
	f := NewFilter(directory.Hook{Domains: []string{"*", "!ok.example"}})
	for text, want := range map[string]bool{
		"https://bad.example/":                          false,
		"www.bad.example":                               false,
		"see https://docs.ok.example/1":                 true,
		"e.g. readme.md":                                true,
		"https://ok.example@bad.example":                false,
		"https://ok.example:80/, (https://ok.example).": true,
		"https://a@b@bad.example":                       false,
		"https://%62ad.example":                         false,
		"https://ok.example%2ebad.example":              false,
		"http://2130706433/":                            false,
		"http://[2001:db8::1]/":                         false,
		"https:///bad.example":                          false,
		"https://ok.example\\@bad.example":              false,
		"what :// is":                                   true,
	} {
		if _, ok := f.Apply(text); ok != want {
			t.Errorf("%q: %v", text, ok)
		}
	}
}

func TestFilterReadsLinksAsBrowsersDo(t *testing.T) {
	for _, domain := range []string{AnyLink, "spam.example"} {
		f := NewFilter(directory.Hook{Domains: []string{domain}})
		for _, text := range []string{
			"https://sp%61m.example", "https://%zz@sp%61m.example", "https://sp\u00adam.example", "https://spa\u200bm.example", "https://ⓢpam.example",
			"[x](HTTP:spam.example)", "[x](//spam.example)", `https:\\spam.example`, "[https://ok.example](https://sp%61m.example)",
		} {
			if _, ok := f.Apply(text); ok {
				t.Errorf("%q gets past %s", text, domain)
			}
		}
		if _, ok := f.Apply("**http:** it begins with https:// mostly"); !ok {
			t.Errorf("%s finds a link where none is", domain)
		}
	}
}

// Masking preserves the number of characters in any text.
func FuzzFilter(f *testing.F) {
	filter := NewFilter(directory.Hook{Words: []string{"darn", "*ab*", "kiss off", "坏"}, Domains: []string{"*", "spam.example"}, Mask: true})
	for _, text := range []string{"d a r n", "www.spam.example", "\xffaabb\u0301", "坏 d4rn ﷺ"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		clean, ok := filter.Apply(text)
		if was, is := utf8.RuneCountInString(text), utf8.RuneCountInString(clean); !ok || was != is {
			t.Errorf("%q of %d characters becomes %q of %d", text, was, clean, is)
		}
	})
}

// Time per byte is the same for short texts and long ones, also the worst.
func BenchmarkFilter(b *testing.B) {
	var words []string
	for i := range 100 {
		words = append(words, "*"+strings.Repeat("ab", i%30+1)+"*", fmt.Sprint("word", i))
	}
	f := NewFilter(directory.Hook{Words: words, Domains: []string{"*"}, Mask: true})
	for _, part := range []string{"ab", "a.", "www.", "://a@", "some word "} {
		for _, size := range []int{1 << 10, 32 << 10} {
			text := strings.Repeat(part, size/len(part))
			b.Run(fmt.Sprintf("%q/%d", part, size), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					f.Apply(text)
				}
			})
		}
	}
}
