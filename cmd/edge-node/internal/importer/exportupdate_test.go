package importer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

// updateOf returns the kinds of the events that a Mattermost export adds after another. A post is "MILLISECOND TEXT".
func updateOf(t *testing.T, earlier, later []string) string {
	t.Helper()
	plan := func(posts []string) *Export {
		export := `{"type":"version","version":1}`
		for _, post := range posts {
			at, text, _ := strings.Cut(post, " ")
			export += fmt.Sprintf("\n"+`{"type":"post","post":{"team":"t","channel":"c","user":"ann","create_at":1700000000%03s,"message":%q}}`, at, text)
		}
		x, _, err := planOf(t, export, ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		return x
	}
	have := stored.New("mattermost")
	for _, e := range eventsOf(t, plan(earlier), "t/c") {
		have.Add(client.Event{Seq: e.number, User: e.ActAs, Kind: e.Kind, ID: e.ID, Content: e.Content, Time: e.Detail.Sent, Detail: e.Detail})
	}
	have.Group = true
	var kinds []string
	x := plan(later)
	err := x.newConverter(x.rooms[0], have, func(e *event, _ []workspace.File) error {
		kinds = append(kinds, e.Kind.String())
		return nil
	}).run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(kinds, " ")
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
		{"another order within a millisecond", []string{"1 a", "1 b"}, []string{"1 b", "1 a", "1 c"}, "message"},
		{"a deletion", []string{"1 a", "2 b"}, []string{"1 a", "3 c"}, "message recall"},
		{"a later period", []string{"1 a", "2 b"}, []string{"2 b", "3 c"}, "message"},
		{"an incomplete export", many, []string{many[0], many[len(many)-1]}, ""},
		{"a text that grows", []string{"1 a"}, []string{long}, "edit message"},
		{"a text that shrinks", []string{long}, []string{"1 a"}, "edit recall"},
	} {
		if got := updateOf(t, c.earlier, c.later); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
