package importer

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/archive"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/wire"
)

// packed returns a folder of testdata as a ZIP archive, with further empty entries.
func packed(t *testing.T, folder string, extra ...zip.FileHeader) string {
	t.Helper()
	var b strings.Builder
	z := zip.NewWriter(&b)
	if err := z.AddFS(os.DirFS("testdata/" + folder)); err != nil {
		t.Fatal(err)
	}
	for _, header := range extra {
		_, _ = z.CreateRaw(&header)
	}
	_ = z.Close()
	return b.String()
}

func planOf(t *testing.T, content string, opts ExportOptions) (*Export, *Plan, error) {
	t.Helper()
	x, err := OpenExport(open(t, content))
	if err != nil {
		return nil, nil, err
	}
	t.Cleanup(func() { _ = x.Close() })
	opts.Options = testOptions
	p, err := x.Plan(t.Context(), opts)
	return x, p, err
}

func eventsOf(t *testing.T, x *Export, room string) (events []*event) {
	t.Helper()
	r := x.rooms[slices.IndexFunc(x.rooms, func(r *Room) bool { return r.ID == room })]
	if err := x.newConverter(r, stored.New(x.system), func(e *event, _ []workspace.File) error { events = append(events, e); return nil }).run(t.Context()); err != nil {
		t.Fatal(err)
	}
	return events
}

func TestExportConversion(t *testing.T) {
	for _, c := range []struct {
		system, room, readers, events string
		leftOut                       int
	}{
		{"slack", "general", "[a b] [a] all [a b cy] [slack:(nobody)]", `
1600000000 b create "" 0 []
1600000000 b set "titlegeneral" 0 []
1600000000 b set "topicQ&A" 0 []
1600000000 b set "needs.everyonemember" 0 []
1600000000 a join "" 0 []
1700000000 a message "**lunch**, @b?" 0 [b]
1700000000 b react "👍" 6 []
1700000000 a pin "" 6 []
1700000300 b message "yes" 6 []
1700000600 slack:U4 message "late\n(file not imported: gone.pdf)" 0 []
1700000700 slack:B1-fe8ee15bb86d message "Build\nErrors: 0" 0 []`, 8},
		{"mattermost", "all/town", "[a] [b cy] [a] [b] all [cy]", `
1700000000 a create "" 0 []
1700000000 a set "titleTown" 0 []
1700000000 a set "needs.everyonemember" 0 []
1700000000 b join "" 0 []
1700000000 a appoint "" 0 []
1700000000 a message "Ask @b. 🎉 ` + "`@bob :tada:`" + ` x@bob" 0 [b]
1700000000 b react "👍🏾" 6 []
1700000000 a pin "" 6 []
1700000200 b message "again" 0 []
1700000200 b message "again" 0 []
1700000300 b message "here" 6 []`, 0},
	} {
		users := usermap.Rules{By: usermap.ByUsername, Table: usermap.Table{"ann@example.org": "a", "bob": "b"}}
		x, p, err := planOf(t, packed(t, c.system), ExportOptions{Users: users, PublicTeams: "none"})
		if err != nil {
			t.Fatal(err)
		}
		var readers []string
		for _, r := range p.Access {
			readers = append(readers, map[bool]string{true: "all", false: fmt.Sprint(r.Members)}[r.Public])
		}
		events, leftOut := "", 0
		for _, e := range eventsOf(t, x, c.room) {
			d := e.Detail
			events += fmt.Sprintf("\n%d %s %v %q %d %v", d.Sent.Unix(), e.ActAs, e.Kind, d.Key+e.Content, d.Target+d.Thread, d.Mentions)
		}
		for n := range maps.Values(p.LeftOut) {
			leftOut += n
		}
		if strings.Join(readers, " ") != c.readers || events != c.events || leftOut != c.leftOut {
			t.Errorf("%s: readers %v, left out %v, events:%s", c.system, readers, p.LeftOut, events)
		}
	}
}

func TestGuestsAndPublicRooms(t *testing.T) {
	for _, private := range []bool{false, true} {
		_, p, err := planOf(t, packed(t, "slack"), ExportOptions{Private: private})
		if err != nil {
			t.Fatal(err)
		}
		public := slices.ContainsFunc(p.Access, func(r *Room) bool { return r.Public })
		if public == private || !strings.Contains(fmt.Sprint(p.Warnings), "1 guest") {
			t.Errorf("private %v: public rooms %v, warnings %q", private, public, p.Warnings)
		}
	}
}

func TestExistingRoomWithNewerEvents(t *testing.T) {
	s := NewSender(nil)
	create := &event{Message: client.Message{Room: "c", Kind: client.KindCreate, Detail: &client.Detail{}}, exclusive: true}
	s.complete(create, client.Ack{}, &client.Rejected{Err: &wire.Error{Code: wire.CodeTooOld}})
	if failed := s.Result().Failed; len(failed) != 1 || !strings.Contains(failed[0].Why, "may have other readers") {
		t.Errorf("got %+v", failed)
	}
}

const bulkPost = `{"type":"version","version":1}` + "\n" + `{"type":"post","post":{"team":"t","channel":"c","user":"ann","create_at":1700000000000,`

func TestLongMessageIsSplit(t *testing.T) {
	text := strings.Repeat("語", 40_000)
	x, _, err := planOf(t, bulkPost+`"message":"`+text+`"}}`, ExportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	joined := ""
	for _, e := range eventsOf(t, x, "t/c") {
		joined += e.Content
	}
	if joined != text {
		t.Errorf("the parts have %d of %d bytes", len(joined), len(text))
	}
}

func TestBadExportsAreRefused(t *testing.T) {
	with := func(h zip.FileHeader) string { return packed(t, "slack", h) }
	whole, link := packed(t, "slack"), zip.FileHeader{Name: "link"}
	link.SetMode(fs.ModeSymlink)
	for want, contents := range map[string][]string{
		"truncated":        {whole[:len(whole)/2], whole[:len(whole)-1], bulkPost},
		"limit of 256 GiB": {with(zip.FileHeader{Name: "big", UncompressedSize64: archive.MaxBytes})},
		"cannot unpack":    {with(zip.FileHeader{Name: "checksum", CRC32: 1}), with(zip.FileHeader{Name: "short", UncompressedSize64: 1})},
		"two different":    {with(zip.FileHeader{Name: "groups.json"})},
		"not a JSON array": {with(zip.FileHeader{Name: "general/2024-01-01.json"})},
		"format version 2": {`{"type":"version","version":2}`},
		"outside the export's folder": {
			with(zip.FileHeader{Name: "a/../../b"}), with(zip.FileHeader{Name: `..\b`}), with(zip.FileHeader{Name: "/b"}), with(zip.FileHeader{Name: `C:\b`}),
			with(link), bulkPost + `"attachments":[{"path":"../b"}]}}`,
		},
	} {
		for i, content := range contents {
			if _, _, err := planOf(t, content, ExportOptions{}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("case %d: got %v, want %q", i, err, want)
			}
		}
	}
}
