package importer

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// fakeCluster numbers events 102, 104 and so on, so that they differ from the model's numbers.
type fakeCluster struct {
	stored []client.Message
	reject func(client.Message) string // returns an error code, or ""
}

func (f *fakeCluster) Send(_ context.Context, m client.Message, done func(client.Ack, error)) {
	if f.reject != nil && f.reject(m) != "" {
		go done(client.Ack{}, &client.Rejected{Err: &wire.Error{Code: f.reject(m)}})
		return
	}
	i := slices.IndexFunc(f.stored, func(o client.Message) bool { return o.Room == m.Room && o.ActAs == m.ActAs && o.ID == m.ID })
	duplicate := i >= 0
	if !duplicate {
		i, f.stored = len(f.stored), append(f.stored, m)
	}
	go done(client.Ack{Seq: uint64(102 + 2*i), Duplicate: duplicate}, nil)
}

var testOptions = Options{App: "demo", Now: time.Unix(1800000000, 0), RoomExists: func(room string) (bool, error) { return room == "old", nil }}

func open(t *testing.T, text string) *Source {
	t.Helper()
	src, err := Open(t.Context(), "-", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = src.Close() })
	return src
}

// file completes each line with a room, a user and a time, unless it has them.
func file(lines ...string) string {
	var b strings.Builder
	for _, line := range lines {
		for key, value := range map[string]string{`"room":`: `"r"`, `"user":`: `"ann"`, `"ts":`: "1700000000"} {
			if !strings.Contains(line, key) {
				line += "," + key + value
			}
		}
		b.WriteString("{" + line + "}\n")
	}
	return b.String()
}

func (f *fakeCluster) importText(t *testing.T, text string) (Summary, Result) {
	t.Helper()
	src := open(t, text)
	summary, err := Validate(t.Context(), src, testOptions)
	if err != nil {
		t.Fatal(err)
	}
	s := NewSender(f)
	if err := s.Run(t.Context(), src, testOptions); err != nil {
		t.Fatal(err)
	}
	return summary, s.Result()
}

func (f *fakeCluster) references() (all []string) {
	for _, m := range f.stored {
		all = append(all, fmt.Sprint(m.Kind, m.Detail.ReplyTo, m.Detail.Thread, m.Detail.Target, m.Detail.Upto))
	}
	return all
}

func TestSourceIDsOfAnySizeAndType(t *testing.T) {
	var f fakeCluster
	f.importText(t, file(
		`"text":"a","seq":118059162071741130342401,"client_msg_id":7,"user":42`,
		`"text":"b","seq":118059162071741130342400,"client_msg_id":"`+strings.Repeat("x", 200)+`"`,
		`"text":"c","seq":"1700000000.000100","detail":{"reply_to":"118059162071741130342401"}`,
		`"text":"d","seq":3.0,"detail":{"thread":"1700000000.000100","reply_to":0}`,
		`"kind":"react","detail":{"target_seq":"3","key":"+1"}`,
		`"kind":"recall","detail":{"target_seq":118059162071741130342400}`,
	))
	want := []string{"message 0 0 0 0", "message 0 0 0 0", "message 102 0 0 0", "message 0 106 0 0", "react 0 0 108 0", "recall 0 0 104 0"}
	if got := f.references(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if m := f.stored[0]; m.ID != "7" || m.ActAs != "42" || m.Detail.Sent.Unix() != 1700000000 {
		t.Errorf("the first message is %+v at %v", m, m.Detail.Sent)
	}
}

func TestStreamedMessageKeepsItsFinalText(t *testing.T) {
	var f fakeCluster
	f.importText(t, file(
		`"text":"","seq":1,"detail":{"stream":{"state":"open"}}`,
		`"text":"","seq":2,"kind":"edit","detail":{"target_seq":1,"stream":{"state":"open","attempt":1,"restart":true}}`,
		`"text":"final","seq":3,"kind":"edit","detail":{"target_seq":1,"stream":{"state":"done","attempt":1}}`,
	))
	if got := f.references(); !slices.Equal(got, []string{"message 0 0 0 0", "edit 0 0 102 0"}) || f.stored[1].Content != "final" || f.stored[0].Detail.Stream != nil {
		t.Errorf("got %q: %+v", got, f.stored)
	}
}

func TestCallsAreImportedAsText(t *testing.T) {
	var f fakeCluster
	f.importText(t, file(
		`"text":"Group call","seq":1,"type":"starling.group_call","detail":{"key":"group_call"}`,
		`"text":"Group call, 1:05","seq":2,"kind":"edit","detail":{"target_seq":1,"key":"ended"}`,
	))
	if len(f.stored) != 2 || f.stored[0].Detail.Key+f.stored[1].Detail.Key != "" || f.stored[1].Content != "Group call, 1:05" {
		t.Errorf("got %+v", f.stored)
	}
}

func TestEqualLinesWithOneTimestamp(t *testing.T) {
	var f fakeCluster
	text := file(`"text":"ok"`, `"text":"ok"`, `"kind":"join"`, `"kind":"leave"`, `"kind":"join"`, `"text":"ok"`)
	if _, result := f.importText(t, text); result.Events != 6 {
		t.Errorf("first import: %+v", result)
	}
	if _, result := f.importText(t, text+file(`"text":"ok"`)); result.Events != 1 || result.Present != 6 {
		t.Errorf("second import: %+v", result)
	}
	// Releases must derive the same ID, or a repeated import would add every message again.
	if got, want := f.stored[0].ID, "import-c9f6b501475240dc18f7ba468a197c7f"; got != want {
		t.Errorf("the derived ID is %s, want %s", got, want)
	}
}

func TestExportWithDeletedContent(t *testing.T) {
	f := fakeCluster{reject: func(m client.Message) string {
		return map[client.Kind]string{client.KindCreate: wire.CodeExists}[m.Kind]
	}}
	summary, result := f.importText(t, file(
		`"seq":1,"kind":"create","access":"group","text":"","msg_id":"x"`,
		`"seq":2,"text":"","gone":true,"fold":{"gone":true},"msg_id":"x","detail":{"sent_ms":1700000000000}`,
		`"seq":3,"kind":"edit","text":"","gone":true,"detail":{"target_seq":2}`,
		`"seq":4,"text":"kept"`,
		`"seq":5,"kind":"expire","detail":{"target_seq":1,"upto_seq":2}`,
		`"seq":6,"kind":"recall","user":"starling/erased","detail":{"target_seq":1,"upto_seq":3,"subject":"ann"}`,
		`"seq":7,"kind":"recall","detail":{"target_seq":3,"upto_seq":900,"subject":"ann"}`,
		`"seq":8,"kind":"appoint","user":"starling/system","detail":{"subject":"ann","role":"owner"}`,
	))
	want := []string{"message 0 0 0 0", "message 0 0 0 0", "recall 0 0 102 102", "recall 0 0 104 106", "appoint 0 0 0 0"}
	if got := f.references(); !slices.Equal(got, want) || result.Present != 1 || result.Failures != 0 || f.stored[4].ActAs != "starling" {
		t.Errorf("got %q and %+v, want %q", got, result, want)
	}
	if len(summary.Warnings) != 2 || !strings.Contains(summary.Warnings[0], "line 3: skipped") {
		t.Errorf("warnings: %q", summary.Warnings)
	}
}

func TestUnknownKeysAreWarnings(t *testing.T) {
	var f fakeCluster
	summary, result := f.importText(t, file(`"text":"a"`, `"text":"b","reply_to":1`, `"text":"c","reply_to":1,"detail":{"color":"red"}`))
	want := []string{
		`standard input, line 2 and 1 more: the unknown key "reply_to" is ignored; to import it, write "reply_to" as "detail":{"reply_to":...}`,
		`standard input, line 3: the unknown key "detail.color" is ignored`,
	}
	if !slices.Equal(summary.Warnings, want) || result.Events != 3 {
		t.Errorf("got %q and %+v", summary.Warnings, result)
	}
}

func TestRejectedRoomStopsAlone(t *testing.T) {
	f := fakeCluster{reject: func(m client.Message) string { return map[string]string{"late": wire.CodeTooOld}[m.Content] }}
	_, result := f.importText(t, file(
		`"text":"late","seq":1`, `"kind":"recall","detail":{"target_seq":1}`,
		`"room":"old","kind":"kick","detail":{"subject":"bob"}`, // bob can have joined in an earlier import
	))
	if len(f.stored) != 1 || result.Failures != 1 || result.Failed[0].Line != 1 {
		t.Errorf("stored %+v, result %+v", f.stored, result)
	}
}

func TestRepeatedImportPassesRedundantEvents(t *testing.T) {
	f := fakeCluster{reject: func(m client.Message) string { return map[client.Kind]string{client.KindJoin: wire.CodeTooOld}[m.Kind] }}
	if _, result := f.importText(t, file(`"kind":"create","access":"group"`, `"kind":"join"`, `"text":"hi"`)); result.Failures != 0 || result.Present != 1 {
		t.Errorf("a join by the creator: %+v", result)
	}
	if _, result := f.importText(t, file(`"kind":"create","access":"group"`, `"kind":"join","user":"bob"`)); result.Failures != 1 {
		t.Errorf("a join by a new member: %+v", result)
	}
}

func TestSimilarNamesAreWarnings(t *testing.T) {
	summary, _ := new(fakeCluster).importText(t, file(`"text":"a"`, `"text":"b","room":"R ","user":"ann "`))
	if w := summary.Warnings; len(w) != 2 || !strings.Contains(w[0], `"r" and "R " are imported as two`) || !strings.Contains(w[1], "ends with a space") {
		t.Errorf("got %q", w)
	}
}

func TestInvalidLines(t *testing.T) {
	before := []string{
		`"text":"a","seq":10,"client_msg_id":"a"`, `"text":"b","seq":20,"detail":{"thread":10}`, `"kind":"join","seq":21`,
		`"text":"c","seq":22`, `"kind":"recall","detail":{"target_seq":22}`,
	}
	for line, want := range map[string]string{
		`"kind":"recall","detail":{"target_seq":11}`:                       `refers to seq 11 in "target_seq"`,
		`"kind":"recall","detail":{"target_seq":10,"upto_seq":15}`:         `refers to seq 15 in "upto_seq"`,
		`"kind":"recall","detail":{"target_seq":20,"upto_seq":10}`:         `covers no event`,
		`"text":"x","seq":30,"detail":{"reply_to":30}`:                     `refers to seq 30`,
		`"room":"other","text":"x","detail":{"reply_to":10}`:               `no earlier line of room "other"`,
		`"text":"x","detail":{"thread":20}`:                                `seq 20: that message is in a thread itself`,
		`"kind":"pin","detail":{"target_seq":21}`:                          `seq 21: it is a join event`,
		`"kind":"react","detail":{"target_seq":22,"key":"x"}`:              `an earlier line recalls that message`,
		`"kind":"edit","user":"bob","text":"x","detail":{"target_seq":10}`: `only its author "ann"`,
		`"kind":"kick","detail":{"subject":"bob"}`:                         `bob has the role outsider`,
		`"text":"x","seq":"20"`:                                            `seq 20 of room "r" is also on line 2`,
		`"text":"x","client_msg_id":"a"`:                                   `on line 1 too, for a different event`,
		`"content":"x"`:                                                    `text is missing: rename "content" to "text"`,
		`"text":null`:                                                      `text is missing`,
		`"text":["x"]`:                                                     `"text" is ["x"]: must be a string`,
		`"kind":"recall","target_seq":10`:                                  `detail.target_seq is missing: write`,
		`"kind":"post","text":"x"`:                                         `"kind" is "post": must be message`,
		`"text":"x","ts":20231114`:                                         `before 1980`,
		`"text":"x","ts":1900000000`:                                       `in the future`,
		`"text":"x","ts":1699999000`:                                       `older than line 1`,
		`"text":"x","detail":{"ttl_s":4294967297}`:                         `"detail.ttl_s" is 4294967297`,
		`"text":"` + strings.Repeat("x", wire.Content+1) + `"`:             `the limit is 32768`,
	} {
		_, err := Validate(t.Context(), open(t, file(append(before, line)...)), testOptions)
		invalid, ok := errors.AsType[*InvalidError](err)
		if !ok || len(invalid.Problems) != 1 || !strings.Contains(err.Error(), "line 6: ") || !strings.Contains(err.Error(), want) {
			t.Errorf("%.70s: got %v, want line 6 and %q", line, err, want)
		}
	}
}

func TestProblemsAreListedOnceAndBounded(t *testing.T) {
	lines := append([]string{`"seq":1`, `"text":"x","detail":{"reply_to":1}`}, slices.Repeat([]string{`"body":"x"`}, 2*maxProblems)...)
	_, err := Validate(t.Context(), open(t, file(lines...)), testOptions)
	invalid, ok := errors.AsType[*InvalidError](err)
	if !ok || len(invalid.Problems) != maxProblems || !invalid.Truncated || strings.Contains(err.Error(), "line 2:") {
		t.Errorf("got %v", err)
	}
}

func zipOf(names ...string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	for _, name := range names {
		_, _ = z.Create(name)
	}
	_ = z.Close()
	return b.String()
}

func TestForeignExportsAreRecognized(t *testing.T) {
	for want, files := range map[string][]string{
		"Slack": {
			zipOf("users.json", "general/2023-11-14.json"), `[{"id":"C01","name":"general"}]`,
			"[\n {\n  \"type\": \"message\",\n  \"user\": \"U1\",\n  \"text\": \"hi\",\n  \"ts\": \"1700000000.000100\"\n }\n]",
		},
		"Telegram": {`{"name":"x","messages":[{"id":1,"date":"2023-11-14T22:13:20","text":"` + strings.Repeat("x", 300<<10) + `"}]}`},
		"Discord": {
			`{"guild":{"id":"1"},"channel":{},"messages":[{"id":"1"}]}`, `[{"ID":1,"Timestamp":"2023-11-14 22:13:20","Contents":"hi"}]`,
			"AuthorID,Author,Date,Content\n", zipOf("messages/c1/messages.json"),
		},
		"Mattermost": {`{"type":"version","version":1}` + "\n", zipOf("import.jsonl")},
		"WhatsApp": {
			"11/14/23, 10:13\u202fPM - Mira: hi\n", "\u200e[14.11.23, 22:13:20] Mira: hi\n", "2023/11/14 22:13 - Mira: hi\n", zipOf("_chat.txt"),
		},
		"CSV":           {"room;user;text;ts\r\nr;ann;hi;1700000000\r\n"},
		"wraps a list":  {`{"room":"r","messages":[{"text":"hi"}]}`},
		"a ZIP archive": {zipOf("other.txt")},
		"double quotes": {`{"room":"r","ts":"1700000000.000100","text":'hi'}`},
	} {
		for _, text := range files {
			if _, err := Validate(t.Context(), open(t, text), testOptions); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%.60q: got %v, want %q", text, err, want)
			}
		}
	}
}

// Users who were added together share a seq, and an erased one has no join.
func TestExportOfMergedJoin(t *testing.T) {
	var f fakeCluster
	f.importText(t, file(
		`"kind":"create","access":"group","seq":1,"msg_id":"a"`,
		`"kind":"join","user":"bob","seq":2,"msg_id":"b"`,
		`"kind":"join","user":"cid","seq":2,"msg_id":"b"`,
		`"kind":"join","user":"","seq":3,"msg_id":"c"`,
		`"kind":"appoint","seq":4,"msg_id":"d","detail":{"subject":"erased","role":"admin"}`,
		`"kind":"leave","user":"erased","seq":5,"msg_id":"e"`,
	))
	if f.stored[1].ActAs != "bob" || f.stored[2].ActAs != "cid" {
		t.Errorf("got %+v", f.stored)
	}
}
