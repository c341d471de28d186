package importer

import (
	"archive/zip"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/usermap"
)

// slackArchive returns an export with the user ann, the channel c and the given files.
func slackArchive(files map[string]string) string {
	all := map[string]string{"users.json": `[{"id":"U1","name":"ann"}]`, "channels.json": `[{"name":"c","members":["U1"]}]`}
	maps.Copy(all, files)
	var b strings.Builder
	z := zip.NewWriter(&b)
	for name, content := range all {
		w, _ := z.Create(name)
		_, _ = io.WriteString(w, content)
	}
	_ = z.Close()
	return b.String()
}

func slackPlan(t *testing.T, files map[string]string) (*Export, *Plan) {
	t.Helper()
	x, p, err := planOf(t, slackArchive(files), ExportOptions{PublicTeams: "none"})
	if err != nil {
		t.Fatal(err)
	}
	return x, p
}

func TestSlackBlocksAndCards(t *testing.T) {
	const section = `{"type":"section","text":{"type":"mrkdwn","text":"disk full"}}`
	const rich = `{"type":"rich_text","elements":[{"type":"rich_text_section","elements":[
		{"type":"user","user_id":"U1"},{"type":"text","text":" <@U1> "},{"type":"link","url":"https://example.org"},{"type":"emoji","name":"tada"}]}]}`
	for _, c := range [][2]string{
		{`"text":"Alert","blocks":[` + section + `]`, "Alert\ndisk full"},
		{`"text":"disk full","blocks":[` + section + `]`, "disk full"},
		{`"text":"typed &lt;@U1&gt;","blocks":[` + rich + `]`, "typed <@U1>"},
		{`"blocks":[` + rich + `]`, "@ann <@U1> https://example.org🎉"},
		{`"attachments":[{"fallback":"none","blocks":[` + section + `]}]`, "disk full"},
		{`"text":"t","blocks":[{"type":"table","rows":[[{"text":"a"},{"text":"b"}]]}]`, "t\na | b"},
		{`"attachments":[{"text":"load","image_url":"https://example.org/a.png","footer":"db1"}]`, "load\nhttps://example.org/a.png\ndb1"},
		{`"attachments":[{"is_share":true,"author_name":"Bob","text":"hi","files":[{"name":"a.pdf"}]}]`, "Bob\nhi\n(file not imported: a.pdf)"},
		{`"text":"see","attachments":[{"is_share":true,"private_channel_prompt":true,"text":"secret"}]`, "see"},
	} {
		x, _ := slackPlan(t, map[string]string{"c/2023-11-14.json": `[{"user":"U1","ts":"1700000000.1",` + c[0] + `}]`})
		events := eventsOf(t, x, "c")
		if got := events[len(events)-1].Content; got != c[1] {
			t.Errorf("got %q, want %q", got, c[1])
		}
	}
}

func TestSlackGridReaders(t *testing.T) {
	files := map[string]string{
		"teams/hr/users.json":    `[{"id":"U2","name":"bob"},{"id":"U3","name":"cy"}]`,
		"teams/hr/channels.json": `[{"name":"pay","members":["U2","U3"]}]`,
	}
	if _, p := slackPlan(t, files); p.Access[1].Public {
		t.Error("other workspaces can read a workspace's channel")
	}
	files["org_users.json"] = `[{"id":"U2","name":"bob"},{"id":"U3","name":"cy","deleted":true}]`
	files["teams/sales/users.json"] = `[{"id":"U2","name":"bob","deleted":true}]`
	if _, p := slackPlan(t, files); p.Access[1].Public || fmt.Sprint(p.Access[1].Members) != "[bob]" {
		t.Errorf("got %+v, want only the organization's active user", p.Access[1])
	}
}

func TestSlackLossesAreCounted(t *testing.T) {
	_, p := slackPlan(t, map[string]string{
		"channels.json":     `[{"name":"c","members":["U1"],"topic":{"value":"` + strings.Repeat("語", 10_000) + `"}}]`,
		"c/2023-11-14.json": `[{"user":"U1","ts":"1700000000.1","files":[{"id":"F1","name":"a"}]}]`,
		"__uploads/F1/a":    "used", "__uploads/F2/b": "unused", "c/attachments/F3-c": "unused",
	})
	if p.LeftOut["files that belong to no message"] != 2 || p.Changed["long titles, topics and descriptions are shortened"] != 1 {
		t.Errorf("left out %v, changed %v", p.LeftOut, p.Changed)
	}
}

func TestSlackExternalUsers(t *testing.T) {
	for _, c := range [][4]string{
		{`"is_stranger":true`, `"is_external":true`, `"team_id":"T1"`, "slack:U1 slack:U2 cy"},
		{`"team_id":"T2"`, `"team_id":"T1"`, `"team_id":"T1"`, "slack:U1 bob cy"},
		{`"team_id":"T2"`, `"team_id":"T2"`, `"team_id":"T1","is_primary_owner":true`, "slack:U1 slack:U2 cy"},
		{`"team_id":"T1"`, `"team_id":"T2"`, `"team_id":"T3"`, "slack:U1 slack:U2 slack:U3"},
		{`"team_id":"T1","enterprise_user":{"enterprise_id":"E1"}`, `"team_id":"T2","enterprise_user":{"enterprise_id":"E1"}`, `"team_id":"T3"`, "ann bob slack:U3"},
	} {
		users := fmt.Sprintf(`[{"id":"U1","name":"ann",%s},{"id":"U2","name":"bob",%s},{"id":"U3","name":"cy",%s}]`, c[0], c[1], c[2])
		_, p := slackPlan(t, map[string]string{"users.json": users})
		if got := p.Users[0].New + " " + p.Users[1].New + " " + p.Users[2].New; got != c[3] {
			t.Errorf("got %s, want %s", got, c[3])
		}
	}
}

const oneDay = `[{"user":"U1","ts":"1700000000.1","text":"hi"}]`

func TestSlackFolderNames(t *testing.T) {
	for _, folder := range []string{"表示", "C1", "\x95\x5c\x8e\xa6", "Φí¿τñ║"} { // Shift JIS with a backslash; UTF-8 read as code page 437
		_, p := slackPlan(t, map[string]string{
			"channels.json": `[{"id":"C1","name":"表示","members":["U1"]}]`, folder + "/2023-11-14.json": oneDay, "FC:F9:Plan/2023-11-14.json": oneDay,
		})
		if p.Rooms != 1 || p.Access[0].Messages != 1 {
			t.Errorf("%q: %d rooms, and the first is %+v", folder, p.Rooms, p.Access[0])
		}
	}
}

func TestUselessImportsAreRefused(t *testing.T) {
	for _, c := range []struct {
		want  string
		files map[string]string
		users usermap.Rules
	}{
		{"no email address for 1 of 1", nil, usermap.Rules{By: usermap.ByEmail}},
		{"matches no active user", nil, usermap.Rules{Table: usermap.Table{"bob": "b"}}},
		{"no folder of messages", map[string]string{"d/2023-11-14.json": oneDay}, usermap.Rules{}},
		{"has no folder", map[string]string{"channels.json": `[{"name":"c"},{"name":"表示"}]`, "c/2023-11-14.json": oneDay, "ÿÿ/2023-11-14.json": oneDay}, usermap.Rules{}},
	} {
		if _, _, err := planOf(t, slackArchive(c.files), ExportOptions{Users: c.users}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestIntegrationsKeepTheirNames(t *testing.T) {
	bridge := slackArchive(map[string]string{"c/2023-11-14.json": `[{"bot_id":"B1","username":"Ines","ts":"1700000000.1","text":"yes"},
		{"bot_id":"B1","username":"Olek","ts":"1700000000.2","text":"no"}]`})
	for want, export := range map[string]string{"Olek": bridge, "Form": bulkPost + `"message":"a","props":{"from_webhook":"true","override_username":"Form"}}}`} {
		x, p, err := planOf(t, export, ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		events := eventsOf(t, x, p.Access[0].ID)
		if author := events[len(events)-1].ActAs; !slices.ContainsFunc(p.Users, func(u User) bool { return u.New == author && u.Name == want }) {
			t.Errorf("the author %s is not %s in %v", author, want, p.Users)
		}
	}
}
