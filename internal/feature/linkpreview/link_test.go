package linkpreview

import (
	"strings"
	"testing"
)

func TestParseLink(t *testing.T) {
	for link, want := range map[string]string{
		"www.a.test/x?y#z": "https://www.a.test/x?y", "HTTP://a.test/é": "http://a.test/%C3%A9",
		"": "", "ftp://a.test": "", "https://user:secret@a.test": "", "https://a.test/" + strings.Repeat("x", maxLinkBytes): "",
	} {
		if got, err := parseLink(link); (err != nil) != (want == "") || err == nil && got.String() != want {
			t.Errorf("parseLink(%.40q) = %v, %v; want %q", link, got, err, want)
		}
	}
}

func TestHasLink(t *testing.T) {
	for text, want := range map[string]bool{
		"https://a.test": true, "See https://a.test. Now": true, "[a](https://a.test)b": true, "看https://a.test。": true, "https://a.test/b https://a.test": true,
		"": false, "https://a.test/b": false, "https://a.test.b.test": false, "https://a.test:81": false,
	} {
		if got := hasLink(text, "https://a.test"); got != want {
			t.Errorf("hasLink(%q) = %v", text, got)
		}
	}
}
