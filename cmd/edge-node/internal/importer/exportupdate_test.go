package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

// trialRoom is the log of a room that imports and users write to.
type trialRoom struct {
	*testing.T
	events []client.Event
	opts   ExportOptions
}

func (r *trialRoom) add(e client.Event) {
	e.Seq = uint64(len(r.events) + 1)
	if e.Kind == client.KindRecall {
		target := &r.events[e.Detail.Target-1]
		target.Removed, target.Content = true, ""
	}
	r.events = append(r.events, e)
}

// local adds an event that no import has caused.
func (r *trialRoom) local(kind client.Kind, user, text string, d client.Detail) {
	r.add(client.Event{Kind: kind, User: user, Content: text, Time: r.events[len(r.events)-1].Time, Detail: &d})
}

func (r *trialRoom) seqOf(text string) uint64 {
	return r.events[slices.IndexFunc(r.events, func(e client.Event) bool { return e.Content == text })].Seq
}

// load imports the first room of an export, and describes the new events.
func (r *trialRoom) load(export string) string {
	r.Helper()
	x, _, err := planOf(r.T, export, r.opts)
	if err != nil {
		r.Fatal(err)
	}
	have := stored.New(x.system)
	have.Group = x.system == "mattermost"
	for _, e := range r.events {
		have.Add(e)
	}
	var added []string
	err = x.newConverter(x.rooms[0], have, func(e *event, files []workspace.File) error {
		e.Detail.Attachments = make([]client.File, len(files))
		r.add(client.Event{User: e.ActAs, Kind: e.Kind, ID: e.ID, Content: e.Content, Time: e.Detail.Sent, Detail: e.Detail})
		added = append(added, fmt.Sprintf("%v %.4s", e.Kind, cmp.Or(e.Content, e.Detail.Subject, e.ActAs)))
		return nil
	}).run(r.Context())
	if err != nil {
		r.Fatal(err)
	}
	return strings.Join(added, ", ")
}

// want checks what an export adds, and that it adds nothing the second time.
func (r *trialRoom) want(export, events string) {
	r.Helper()
	if first, second := r.load(export), r.load(export); first != events || second != "" {
		r.Errorf("got %q and then %q, want %q", first, second, events)
	}
}

func newTrialRoom(t *testing.T, export string) *trialRoom {
	r := &trialRoom{T: t}
	r.load(export)
	return r
}

// bulkOf returns a Mattermost export. A post is "MILLISECOND TEXT".
func bulkOf(posts ...string) string {
	export := `{"type":"version","version":1}`
	for _, post := range posts {
		at, text, _ := strings.Cut(post, " ")
		export += fmt.Sprintf("\n"+`{"type":"post","post":{"team":"t","channel":"c","user":"ann","create_at":1700000000%03s,"message":%q}}`, at, text)
	}
	return export
}

func TestUpdateOfMessages(t *testing.T) {
	long := "1 " + strings.Repeat("a", maxTextBytes+1)
	var many []string
	for i := range maxDeletions + 3 {
		many = append(many, fmt.Sprint(i, " a"))
	}
	for _, c := range []struct {
		name           string
		earlier, later []string
		want           string
	}{
		{"another order within a millisecond", []string{"1 a", "1 b"}, []string{"1 b", "1 a", "1 c"}, "message c"},
		{"a new message before one of its time", []string{"1 a"}, []string{"1 b", "1 a"}, "message b"},
		{"an edit within a millisecond", []string{"1 a", "1 b"}, []string{"1 c", "1 a"}, "message c, recall matt"},
		{"a deletion", []string{"1 a", "2 b"}, []string{"1 a", "3 c"}, "message c, recall matt"},
		{"a later period", []string{"1 a", "2 b"}, []string{"2 b", "3 c"}, "message c"},
		{"an incomplete export", many, []string{many[0], many[len(many)-1]}, ""},
		{"a text that grows", []string{"1 a"}, []string{long}, "edit aaaa, message a"},
		{"a text that shrinks", []string{long}, []string{"1 a"}, "edit a, recall matt"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newTrialRoom(t, bulkOf(c.earlier...))
			r.opts.DeleteMissing = true
			r.want(bulkOf(c.later...), c.want)
		})
	}
}

func TestMissingMessagesStay(t *testing.T) {
	r := newTrialRoom(t, bulkOf("1 a", "2 b", "3 c", "4 d"))
	r.local(client.KindMessage, "bob", "reply", client.Detail{Thread: r.seqOf("b")})
	r.want(bulkOf("1 a", "4 edited", "5 e"), "edit edit, message e")
}

func TestLocalChangesWithinAMillisecond(t *testing.T) {
	r := newTrialRoom(t, bulkOf("1 a", "2 b"))
	r.local(client.KindRecall, "ann", "", client.Detail{Target: r.seqOf("a")})
	r.local(client.KindEdit, "ann", "edited", client.Detail{Target: r.seqOf("b")})
	r.want(bulkOf("1 c", "1 a", "2 d", "2 b"), "message d")
}

func TestDeletionKeepsLocalThreadOpen(t *testing.T) {
	r := newTrialRoom(t, bulkOf("1 a", "2 b", "3 c"))
	r.opts.DeleteMissing = true
	r.local(client.KindMessage, "bob", "reply", client.Detail{Thread: r.seqOf("b")})
	r.want(bulkOf("1 a", "3 c"), "edit This")
	r.local(client.KindRecall, "bob", "", client.Detail{Target: r.seqOf("reply")})
	r.want(bulkOf("1 a", "3 c"), "recall matt")
}

func TestTombstoneRemovesFiles(t *testing.T) {
	const day, root = "c/2023-11-14.json", `[{"user":"U1","ts":"1700000000.1","text":"root","files":[{"id":"F1","name":"pay.pdf"}]}]`
	linked, attached := slackArchive(map[string]string{day: root}), slackArchive(map[string]string{day: root, "__uploads/F1/pay.pdf": "a"})
	deleted := slackArchive(map[string]string{day: `[{"user":"USLACKBOT","ts":"1700000000.1","subtype":"tombstone","text":"This message was deleted."},
		{"user":"U1","ts":"1700000000.2","thread_ts":"1700000000.1","text":"yes"}]`})
	newTrialRoom(t, attached).want(deleted, "message yes, recall ann")
	newTrialRoom(t, deleted).want(deleted, "")

	r := newTrialRoom(t, linked)
	r.want(attached, "message ann")
	r.want(deleted, "message yes, recall ann, edit This")
	if text := r.events[len(r.events)-1].Content; text != "This message was deleted." {
		t.Errorf("the last event has the text %q", text)
	}
}

func TestRecordedDeletions(t *testing.T) {
	const root, single = `{"user":"U1","ts":"1700000000.1","text":"root"},`, `{"user":"U1","ts":"1700000000.3","text":"oops"},`
	export := func(posts string) string {
		return slackArchive(map[string]string{"c/2023-11-14.json": "[" + posts + "]"})
	}
	earlier := export(root + single + `{"user":"U1","ts":"1700000000.2","thread_ts":"1700000000.1","text":"yes"}`)
	for _, c := range []struct{ name, posts, fields, want string }{
		{"an edit log", "", `"original_ts":"1700000000.3"`, "recall ann"},
		{"an event", root, `"deleted_ts":"1700000000.3"`, "recall ann"},
		{"with replies", "", `"original_ts":"1700000000.1"`, "edit This"},
		{"still exported", single, `"original_ts":"1700000000.3"`, ""},
		{"never imported", "", `"original_ts":"1700000000.4"`, ""},
		{"no target", "", `"text":"oops"`, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			later := c.posts + `{"user":"U1","ts":"1700000008.0","text":"new"},{"subtype":"message_deleted","ts":"1700000009.0",` + c.fields + "}"
			newTrialRoom(t, earlier).want(export(later), strings.TrimSuffix("message new, "+c.want, ", "))
		})
	}
}
