package usermap

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
)

func TestTable(t *testing.T) {
	users := map[string]*workspace.User{
		"U1": {Key: "U1", Username: "ann", Email: "Ann@example.org"},
		"U2": {Key: "U2", Username: "bob"},
	}
	for text, want := range map[string]string{
		"old,new\nann@example.org,007\nU2,b\n":                    "007 b [] []",
		"\uFEFFStaff\r\n\r\nNew;Note; OLD\r\na ;x;@Ann\r\n;;\r\n": "a slack:U2 [bob] []",
		"old\tnew\nann\tbob\nbbo\tb":                              "bob slack:U2 [bob] [bbo]",
		"ann,a\n":                                                 "has no header",
		"old,new,new\n":                                           "a column twice",
		"old,new\nann,\n":                                         "line 2 needs both",
		"old,new\nann,a,b\n":                                      "line 2 has more columns",
		"old,new\nann,1.2E+17\n":                                  "spreadsheet",
		"old,new\nann,a\nann,b\n":                                 "line 3 maps",
		"old,new\nann,a\nU1,b\n":                                  "to both",
		"old,new\nann,a\nbob,a\n":                                 "would both become",
	} {
		path := filepath.Join(t.TempDir(), "users.csv")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var m *Map
		table, err := ReadTable(path)
		if err == nil {
			m, err = Rules{Table: table}.Apply("slack", users)
		}
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintln(m.ID("U1"), m.ID("U2"), m.Unmapped, m.Unused)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
