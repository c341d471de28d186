package wordfilter

import (
	"strings"
	"testing"
)

func TestLinks(t *testing.T) {
	const junk = "see https://www.junk.example/x|junk.example"
	for _, c := range []struct{ entries, found, clean string }{
		{"https://junk.example/", junk, "nojunk.example"},
		{"*.junk.example", junk, "junk.example.org"},
		{".junk.example", junk, "junk.examples"},
		{" JUNK.example. ", junk, "junk example"},
		{"junk.example", "请看junk.example谢谢|junk.example。然后|ดูjunk.exampleนะ|junk.example에서|_junk.example_|ju\u200bnk.example", "my-junk.example|请看nojunk.example"},
		{"bücher.example", "xn--bcher-kva.example|https://BÜCHER.example|bu\u0308cher.example", "bucher.example"},
		{"xn--bcher-kva.example", "bücher.example", "bucher.example"},
		{"उदाहरण.भारत|垃圾.中国", "देखो उदाहरण.भारत पर|请看垃圾.中国吧|https://垃圾.xn--fiqs8s/", "उदहरण.भारत|垃圾中国"},
		{"zip|.test", "a.zip|a.test", "zip it.now|看zip"},
		{"192.0.2.1", "http://192.0.2.1:80/", "192.0.2.10"},
		{"junk.example|!ok.junk.example", "a.junk.example", "https://ok.junk.example|a.ok.junk.example"},
		{
			"*|!ok.example|!bücher.example",
			"请看www.bad.example吧|www.垃圾.中国|https://ok.example。中国|https://ok.example谢.bad.example|https://ok.example谢@bad.example|https://ok.example，bad.example|https://ok.exampleé",
			"请看https://ok.example谢谢|https://ok.example。谢谢|「https://ok.example」|https://ok.example，好吗？|https://ok.example\u3000a.b|看www.ok.example吧|«https://ok.example»|https://xn--bcher-kva.example|そうwww。いいね",
		},
	} {
		entries := strings.Split(c.entries, "|")
		if err := Check(nil, entries); err != nil {
			t.Errorf("%s: %v", c.entries, err)
		}
		f := New(nil, entries)
		for want, texts := range map[bool]string{true: c.found, false: c.clean} {
			for text := range strings.SplitSeq(texts, "|") {
				if _, found := f.Mask(text); found != want {
					t.Errorf("%s: found in %s = %v, want %v", c.entries, text, found, want)
				}
			}
		}
	}
}

func TestMaskedLinkLeavesTheSentence(t *testing.T) {
	if got, _ := New(nil, []string{"junk.example"}).Mask("请看。a.junk.example谢谢"); got != "请看。**************谢谢" {
		t.Errorf("got %s", got)
	}
}
