package importer

import (
	"archive/zip"
	"testing"
)

func TestMattermostOpenTeam(t *testing.T) {
	const export = `{"type":"version","version":1}
{"type":"team","team":{"name":"t","type":"O","allow_open_invite":true}}
{"type":"channel","channel":{"team":"t","name":"c","type":"O"}}
{"type":"user","user":{"username":"ann","teams":[{"name":"t","channels":[{"name":"c"}]}]}}
{"type":"user","user":{"username":"bob",`
	for bob, public := range map[string]bool{`"teams":[]`: false, `"teams":[{"name":"t"}]`: true, `"delete_at":1`: true} {
		_, p, err := planOf(t, export+bob+"}}", ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if p.Access[0].Public != public {
			t.Errorf("bob has %s: public is %v", bob, !public)
		}
	}
}

func TestMattermostLossesAreCounted(t *testing.T) {
	post := bulkPost + `"message":"a","thread_followers":[{"user":"ann"},{"user":"bob"}],"flagged_by":["ann","bob"],` +
		`"replies":[{"user":"bob","message":"b","create_at":1700000001000,"flagged_by":["ann"]}]}}`
	for _, c := range []struct {
		export, what string
		want         int
	}{
		{post, "thread followers", 2},
		{post, "marks on saved posts", 3},
		{packed(t, "mattermost", zip.FileHeader{Name: "data/unused"}), "files that belong to no message", 1},
	} {
		_, p, err := planOf(t, c.export, ExportOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if p.LeftOut[c.what] != c.want {
			t.Errorf("left out %v, want %d %s", p.LeftOut, c.want, c.what)
		}
	}
}
