package linkpreview

import (
	"strings"
	"testing"
)

func TestParsePage(t *testing.T) {
	script := "<script>'<title>no</title>'" + strings.Repeat(" ", 2000) + "</script>"
	for name, c := range map[string]struct {
		html, charset string
		want          page
	}{
		"plain": {html: "<TITLE> Fish &amp;\n <b>chips\u202e\x07</TITLE><meta name=Description content=Hot>", want: page{"Fish & <b>chips", "Hot", ""}},
		"Open Graph in the body": {
			html: `<title>no</title><meta name=twitter:title content=no><body><meta content="A" property="og:title"/><meta property=og:image content=/1><meta property=og:image content=/2>`,
			want: page{"A", "", "/1"},
		},
		"blank tags":        {html: `<meta><meta property=og:title content=" "><title>A</title>`, want: page{title: "A"}},
		"an icon's title":   {html: "<svg><title>Close</title></svg>"},
		"late, cut UTF-8":   {html: script + "<title>你好</title>\xe4\xbd", want: page{title: "你好"}},
		"charset in a tag":  {html: "<meta charset=gb2312><title>\xc4\xe3\xba\xc3</title>", want: page{title: "你好"}},
		"charset in header": {html: "<title>\xc4\xe0</title>", charset: "; charset=windows-1251", want: page{title: "Да"}},
	} {
		if got := parsePage([]byte(c.html), "text/html"+c.charset); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	long := strings.Repeat("长", 1000)
	got := parsePage([]byte("<title>"+long+"</title><meta name=description content="+long+">"), "text/html")
	if got.title == "" || len(got.title) > maxTitleBytes || len(got.description) > maxDescriptionBytes {
		t.Errorf("long texts: got %q", got)
	}
}
