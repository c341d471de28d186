package fulltext

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
	"unicode/utf8"
)

// mayMatch reports whether an index would find a query in a block of messages.
func mayMatch(q *Query, messages ...*Message) bool {
	has := map[uint64]bool{}
	for _, m := range messages {
		Keys(m, func(key uint64) { has[key] = true })
	}
	return !slices.ContainsFunc(q.Needs(), func(need []uint64) bool {
		return !slices.ContainsFunc(need, func(key uint64) bool { return has[key] })
	})
}

// marked returns a message's texts with brackets around the highlights, or "" if it does not
// match. It fails if a shortcut would have missed a match.
func marked(t *testing.T, q *Query, msg *Message) string {
	t.Helper()
	m, thorough := NewMatcher(q), NewMatcher(q)
	thorough.required = nil
	match := thorough.Match(msg)
	if m.Match(msg) != match {
		t.Fatalf("the quick test changes the result for %+v", msg)
	}
	if !match {
		return ""
	}
	if !mayMatch(q, msg) || len(msg.Texts) == 1 && m.Excludes([]byte(msg.Texts[0])) {
		t.Fatalf("%+v matches but is ruled out", msg)
	}
	texts := slices.Clone(msg.Texts)
	for _, r := range slices.Backward(m.Highlights(msg)) {
		text := texts[r.Text]
		texts[r.Text] = text[:r.Start] + "[" + text[r.Start:r.End] + "]" + text[r.End:]
	}
	return strings.Join(texts, "|")
}

func TestMatch(t *testing.T) {
	for query, cases := range map[string][]string{ // a case without brackets does not match
		"deploy friday":     {"[Friday]: [deploy]!", "deploy", "deployed friday"},
		`"release notes"`:   {"the [Release, notes]", "notes release", "release the notes", "release|notes"},
		"“release notes”":   {"[release notes]", "notes release"},
		"depl*":             {"[deployment] [depl]", "dep", "redeploy"},
		"dep* deplo*":       {"[dep] [deplo]", "[deployed]", "depl"},
		`a -b -"c d"`:       {"[a] d c", "a b", "a c d", "a|b"},
		"--force":           {"push [--force]", "use the force"},
		"C++":               {"we write [C++].", "[c++]17", "[Ｃ＋＋]で", "plan C", "C#", "C+"},
		"C+":                {"a [C+]", "C++"},
		"C# -C++":           {"[C#] and C", "[C♯]", "C# and C++"},
		"C++で":              {"[C++で]書く", "Cで"},
		"c harvest tsla":    {"[C]++ #[harvest] $[TSLA]"},
		"#harv* $TSLA":      {"#a[#harvest] ([$tsla])", "harvest $TSLA", "#harvest TSLA"},
		".net 50% €5":       {"ASP[.NET] [50%] [€5]", "net 50% €5", ".net 50 €5", ".net 50% $5"},
		"e-mail ...so, ok?": {"[e mail] [so] [ok]"},
		`"rm -rf"`:          {"[rm  -rf] /", "rm rf", "rm-rf"},
		"rm -rf":            {"[rm] x", "rm -rf"},
		"-5":                {"it is [-5]°", "[−5]", "5", "3-5", "warm"},
		`a -"5"`:            {"[a]", "a 5"},
		"1.2.3":             {"[v1.2.3]", "[V1.2.3]-rc", "[1.2.3]", "v11.2.3", "dev1.2.3"},
		"v1.2":              {"[1.2]", "[v1.2]"},
		"8":                 {"V8 engine"},
		`"loom ships"`:      {"[Loom™ ships]", "[Loom® ships]", "[loom ships]¹"},
		"Loom™":             {"[Loom™]", "[loom]"},
		"™":                 {"Loom[™]", "tm"},
		"m2 kg":             {"[m²] 5[㎏]"},
		"خواهم":             {"می\u200c[خواهم]"},
		"میخواهم":           {"[می\u200cخواهم]"},
		"می\u200cخواهم":     {"[می\u200cخواهم]", "[میخواهم]", "[می خواهم]", "خواهم"},
		`"my cafe"`:         {"https://x.io/[My%20Caf%C3%A9]/%ff%2", "www.x.io/[%6Dy%20cafe]", "https://x.io my%20cafe", `{"text":"https:\/\/x.io\/[my%20caf\u00e9]"}`},
		"My%20Cafe":         {"https://x.io/[My%20Cafe]"},
		"second 👍":          {`{"text":"\ud83d\\\"first\n[second]","a":{"b":"[\ud83d\udc4d]"}}`},
		"text":              {`{"text" : "a"}`, `{"pasted":{"[text]":"a"}}`, `{"[text]":"a"`},
		`"a b"`:             {`{"text":"a","more":"b"}`},
		"**bold**":          {"[bold]", "bolder"},
		"http://x.io/a":     {"see [http://x.io/a]", "http://x.io/b"},
		"cafe strasse":      {"[ＣＡＦÉ] [Straße]", "[Cafe\u0301]|[STRASSE]"},
		"❤️ :)":             {"I [❤] it [:)]", "❤"},
		"北京":                {"我在[北京]大学", "北。京", "京北"},
		"京大*":               {"北[京大]学"},
		"用G":                {"[用Go]写", "用 X"},
		"e》":                {"《first [love]》", "《first》"},
		"3月":                {"第[13月]", "3年"},
		"がっこう ガイド":          {"[がっこう]の[ｶﾞｲﾄﾞ]", "かっこう ガイド"},
		"학교":                {"[학교]에서", "학생"},
		"ข้าว":              {"ฉันกิน[ข้าว]แล้ว", "ฉันกินขาว"},
		"كتاب":              {"قرأت [وَالْكِتَابُ]", "[كتاب]", "مكتاب"},
		"الكتاب":            {"[كتاب]", "[بالكتاب]"},
		"العاب احمد مدرس*":  {"[الألعاب] [أحمد] [المدرسة]"},
	} {
		q, err := Parse(query, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range cases {
			text := strings.NewReplacer("[", "", "]", "").Replace(want)
			if text == want {
				want = ""
			}
			if got := marked(t, q, &Message{Texts: strings.Split(text, "|")}); got != want {
				t.Errorf("%s in %q gives %q, want %q", query, text, got, want)
			}
		}
	}
}

func TestFilters(t *testing.T) {
	rich := &Message{Texts: []string{"see HTTPS://x.io"}, Sender: `a "b"`, Mentions: []string{"bob", "eve"}, HasFile: true, Pinned: true, InThread: true}
	plain := &Message{Texts: []string{"ftp://x.io http:// x"}, Sender: "bob", Mentions: []string{"bob"}}
	for query, want := range map[string]*Message{
		"from:" + Quote(rich.Sender): rich, "FROM:bob from:carol": plain, "-from:bob": rich, "mentions:bob mentions:eve": rich, "-mentions:eve": plain,
		"has:link": rich, "-has:link": plain, "has:file is:pinned is:thread is:dm": rich, "-is:pinned": plain, "-see": plain, "from:Bob": nil,
	} {
		q, err := Parse(query, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		for _, msg := range []*Message{rich, plain} {
			if got := marked(t, q, msg) != ""; got != (msg == want) {
				t.Errorf("%s matches %+v: %v", query, msg, got)
			}
		}
	}
	for query, want := range map[string]string{"a": "true true", "in:x in:y": "true false", "-in:x": "false true", "is:dm": "false true", "-is:dm": "true false"} {
		if q, _ := Parse(query, time.UTC); fmt.Sprint(q.AllowsRoom("x", false), q.AllowsRoom("dm", true)) != want {
			t.Errorf("%s does not allow %s", query, want)
		}
	}
}

func TestFiltersAsPeopleWriteThem(t *testing.T) {
	for _, c := range []struct {
		query string
		msg   Message
		want  bool
	}{
		{"from:@odo", Message{Sender: "odo"}, true},
		{"from:@odo", Message{Sender: "@odo"}, true},
		{`from:"@odo"`, Message{Sender: "odo"}, false},
		{"-from:@odo", Message{Sender: "odo"}, false},
		{"from:me", Message{Sender: "mira"}, true},
		{"from:me", Message{Sender: "me"}, false},
		{`from:"me"`, Message{Sender: "me"}, true},
		{"mentions:me mentions:@odo", Message{Mentions: []string{"odo", "mira"}}, true},
		{"mentions:me mentions:@odo", Message{Mentions: []string{"odo"}}, false},
		{"has:link", Message{Texts: []string{"(WWW.x.io)"}}, true},
		{"has:link", Message{Texts: []string{"awww.so cute, www... www."}}, false},
		{"has:link", Message{Texts: []string{`["http:\/\/x.io"]`}, Structured: true}, true},
		{"title", Message{Texts: []string{`{"title":"a"}`}, Structured: true}, false},
		{"title", Message{Texts: []string{"a title"}, Structured: true}, true},
	} {
		q, err := ParseFor("mira", c.query, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		if c.msg.Texts = append(c.msg.Texts, "x"); (marked(t, q, &c.msg) != "") != c.want {
			t.Errorf("%s matches %+v: want %v", c.query, c.msg, c.want)
		}
	}
}

func TestDates(t *testing.T) {
	for _, c := range []struct{ zone, query, want string }{
		{"Europe/Berlin", "on:2025-03-30", "03-29 23:00 to 03-30 22:00"},
		{"UTC", "after:2025-01-01 before:2025-01-05 before:2025-02-01", "01-02 00:00 to 01-05 00:00"},
		{"America/Santiago", "on:2025-09-07", "09-07 04:00 to 09-08 03:00"}, // a day without a midnight
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		q, _ := Parse(c.query, zone)
		if got := time.UnixMilli(q.Since).UTC().Format("01-02 15:04 to ") + time.UnixMilli(q.Until).UTC().Format("01-02 15:04"); got != c.want {
			t.Errorf("%s in %s is %s, want %s", c.query, c.zone, got, c.want)
		}
	}
}

func TestMalformedQueries(t *testing.T) {
	for query, want := range map[string]string{
		" ": "is empty", `a "b c`: `"b c" is not closed`, `""`: "empty phrase", "de*": `"de*" is too short`, "*": "too short", "from: bob": "from: has no value",
		"has:wings": `"has:wings"`, "on:2025-02-30": `"2025-02-30"`, "-on:2025-01-01": "cannot be negated", "\xff": "UTF-8",
		strings.Repeat("a ", MaxTerms+1): "more than 32", strings.Repeat("a", MaxQueryBytes+1): "limit is 1024",
		Quote(strings.Repeat("a ", MaxWords+1)): "more than 64 words", strings.Repeat(strings.Repeat("a-", MaxWords/2)+"b ", 2): "more than 64 words",
	} {
		if _, err := Parse(query, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %s", query, err, want)
		}
	}
}

func TestKeysRuleOutAbsentWordsAndPhrases(t *testing.T) {
	block := []*Message{{Texts: []string{"it is the end"}}, {Texts: []string{"of the day"}}}
	for query, want := range map[string]bool{"day end": true, "night": false, `"is the end"`: true, `"the is"`: false, `"end of"`: false, "-end": true} {
		if q, _ := Parse(query, time.UTC); mayMatch(q, block...) != want {
			t.Errorf("%s may match: %v, want %v", query, !want, want)
		}
	}
}

// FuzzSearch checks that no shortcut causes a miss, that highlights are valid ranges, and that a text is found by itself.
func FuzzSearch(f *testing.F) {
	f.Add(`depl* -"a b" from:x`, "Deploy a c")
	f.Add("用G 3月 الكتاب 👍", "13月用Go والكتاب👍🏽")
	f.Add("ﬁx* ㍿", "FIXED 株式会社 e\u0301\\")
	f.Add(`C++ -5 "x -y" a™ v1.2`, `["www.a/%C3%A9\u00e9™","c++ -5 x -y 1.2"]`)
	f.Fuzz(func(t *testing.T, query, text string) {
		if !utf8.ValidString(text) {
			return
		}
		msg := &Message{Texts: []string{text}, Sender: "x"}
		half := len(text) / 2
		for _, query := range []string{query, text, text[:half] + "*", text[half:]} {
			if q, err := Parse(query, time.UTC); err == nil && !utf8.ValidString(marked(t, q, msg)) {
				t.Errorf("a highlight of %q splits a character", query)
			}
		}
		if q, err := Parse(Quote(text), time.UTC); err == nil && !isJSON(text) && marked(t, q, msg) == "" {
			t.Errorf("%q does not find itself", text)
		}
	})
}
