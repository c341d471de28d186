package wordfilter

import (
	"errors"
	"strings"
	"testing"
)

func TestMapText(t *testing.T) {
	f := New([]string{"*ass*", "420", "size", "darn"}, nil)
	id := strings.Repeat("a55f", 16)
	file := func(name string) string {
		return `{"file_id":"` + id + `","name":"` + name + `","size":420,"mime":"text/x-ass; charset=utf-8"}`
	}
	for _, c := range []struct{ messageType, content, want string }{
		{"file", file("notes.txt"), file("notes.txt")},
		{"file", file("darn <1>.txt"), file("**** <1>.txt")},
		{"", file("darn"), file("****")},
		{"", id, id},
		{"file", "darn", "****"},
		{"file", `{"file_id":"darn"}`, `{"file_id":"****"}`},
		{"poll", `{"class" : 420, "options":["\u0064arn","a\"\\", "x\ndarn"]}`, `{"class" : 420, "options":["****","a\"\\", "x\n****"]}`},
		{"poll", `{"darn":`, `{"****":`},
		{"", `{"darn":420}`, `{"****":***}`},
		{"text", `[420]`, `[***]`},
	} {
		got, err := MapText(c.messageType, c.content, func(text string) (string, error) {
			masked, _ := f.Mask(text)
			return masked, nil
		})
		if got != c.want || err != nil {
			t.Errorf("%q of type %q: got %q (%v), want %q", c.content, c.messageType, got, err, c.want)
		}
	}
}

func TestMapTextReturnsTheError(t *testing.T) {
	rejected := errors.New("rejected")
	if _, err := MapText("poll", `["a"]`, func(string) (string, error) { return "", rejected }); err != rejected {
		t.Errorf("got %v", err)
	}
}

func TestStructuredContentHidesNoProse(t *testing.T) {
	for content, want := range map[string]string{
		`{"see spam.example":0}`:        "see spam.example",
		`{"note":"text/spam.example"}`:  "text/spam.example",
		`{"mime":"text/plain","a":"b"}`: "b",
	} {
		read := ""
		if _, err := MapText("card", content, func(text string) (string, error) { read += text; return text, nil }); err != nil || read != want {
			t.Errorf("%s: the filter reads %q, %v; want %q", content, read, err, want)
		}
	}
}
