package textindex

import (
	"slices"
	"strings"
	"testing"
)

func TestTokens(t *testing.T) {
	for text, want := range map[string]string{
		"Hello, World! v2.1":        "hello world v2 1",
		"Café CAFE\u0301 Straße Øl": "cafe cafe strasse ol",
		"ＡＢＣ１ ﬁne İSTANBUL ılık":    "abc1 fine istanbul ilik",
		"ΟΔΌΣ οδός Йод ёж":          "οδοσ οδοσ йод еж",
		"hy\u00adphen a\u200bb":     "hyphen a b",
		"北京大学":                      "北 北京 京 京大 大 大学 学",
		"用Go写。好":                    "用 go 写 好",
		"ｶﾞｰ ⼤":                     "ガ ガー ー 大",
		"\u1112\u1161\u11ab국":       "한 한국 국",
		"ไทย":                       "ไ ไท ท ทย ย",
		"وَالْكِتَابُ أحمد ٤٢":      "والكتاب كتاب احمد 42",
		"שָׁלוֹם":                   "שלום",
		"हिन्दी भाषा":               "हिन्दी भाषा",
		"a\xffb 🙂":                  "a b",
	} {
		var got []string
		for token := range Tokens(text) {
			got = append(got, token.Text)
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q has the tokens %q, want %s", text, got, want)
		}
	}
}

func TestTokenRangesReferToTheOriginal(t *testing.T) {
	const text = "ＡＢ, Cafe\u0301 ﬁx 北京 كِتَابُ"
	var got []string
	for token := range Tokens(text) {
		got = append(got, text[token.Start:token.End])
	}
	if want := []string{"ＡＢ", "Cafe\u0301", "ﬁx", "北", "北京", "京", "كِتَابُ"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestStem(t *testing.T) {
	for _, forms := range []string{"ship ships shipped shipping", "policy policies", "price prices priced pricing", "class classes", "need needs needed", "add added", "box boxes"} {
		words := strings.Fields(forms)
		for _, word := range words {
			if stem(word) != stem(words[0]) {
				t.Errorf("%s gives %s, but %s gives %s", word, stem(word), words[0], stem(words[0]))
			}
		}
	}
}

func FuzzTokensAndChunks(f *testing.F) {
	f.Add("# 标题\n\ntext ㍿ e\u0301\u0301\xff\n```\n# code", 1)
	f.Add("no spaces。", 900)
	f.Add("# h\n", 900)
	f.Add("\n", 9000)
	f.Add("x", 9000)
	f.Fuzz(func(t *testing.T, piece string, times int) {
		text := strings.Repeat(piece, min(max(times, 1), 1+20_000/(1+len(piece))))
		end := 0
		for token := range Tokens(text) {
			if token.Text == "" || token.Start >= token.End || token.End < end || token.End > len(text) {
				t.Fatalf("token %+v after %d", token, end)
			}
			end = token.End
		}
		var bodies strings.Builder
		for _, c := range Split(text) {
			if bodies.WriteString(c.Body); weight(c.Body) > maxWeight+targetWeight || len(c.Headings) > maxHeadingBytes {
				t.Fatalf("a chunk has %d+%d bytes", len(c.Headings), len(c.Body))
			}
		}
		visible := func(s string) string { return strings.Join(strings.Fields(strings.ToValidUTF8(s, "")), "") }
		if strings.ToValidUTF8(text, "") == text && visible(bodies.String()) != visible(text) {
			t.Fatal("the chunks do not add up to the text")
		}
	})
}
