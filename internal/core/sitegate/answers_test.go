package sitegate

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// plantScope returns the scope of the node box, whose site has the app demo and group 2.
func plantScope(t *testing.T) scope {
	state, err := directory.New(geo.Rank).Apply(directory.Change{Init: directory.Init{
		Apps:   []directory.App{{Name: "demo", Homes: []string{"fra"}}},
		Nodes:  []directory.Node{{ID: "cloud", Region: "fra", Addr: "a:1"}, {ID: "box", Region: "plant", Addr: "b:1"}},
		Groups: []directory.Group{{ID: 1, Region: "fra", Voters: []string{"cloud"}}, {ID: 2, Region: "plant", Voters: []string{"box"}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return scope{state, "box", directory.Site{Name: "plant", Apps: []string{"demo"}, DeletedApps: []string{"old"}}}
}

func TestAnswersAreTrimmed(t *testing.T) {
	s := plantScope(t)
	for _, c := range []struct{ op, answer, kept, dropped string }{
		{"apps.usage.here", `[{"app":"demo","node":"box"},{"app":"bank","node":"box"}]`, "demo", "bank"},
		{"apps.usage.here", `[{"node":"box","measured":{}},{"node":"cloud","measured":{}}]`, "box", "cloud"},
		{"apps.deletions.here", `[{"node":"box","replicas":[{"group":1,"removed":77},{"group":2,"removed":55}]}]`, "55", "77"},
		{"apps.deletions.here", `[{"node":"box","unpurged":[2,77]}]`, "2", "77"},
		{"rooms.arrived.here", `{"rooms":[{"app":"bank","group":1},{"app":"demo","group":1}]}`, "demo", "bank"},
		{"placement.displaced.here", `{"rooms":[{"app":"bank","group":1},{"app":"demo","group":1}]}`, "demo", "bank"},
		{"groups.recover.here", `[{"node":"cloud"},{"node":"box"}]`, "box", "cloud"},
		{"groups.here", `[{"id":0,"term":77},{"id":2,"term":55}]`, "55", "77"},
		{"doctor.here", `{"signs":["fra","plant"]}`, "plant", "fra"},
	} {
		answer := &wire.Answer{Json: []byte(c.answer)}
		valid := s.checkAnswer(&wire.Frame{Body: &wire.Frame_Query{Query: &wire.Query{What: c.op}}}, &wire.Frame{Body: &wire.Frame_Answer{Answer: answer}})
		if got := string(answer.Json); !valid || !strings.Contains(got, c.kept) || strings.Contains(got, c.dropped) {
			t.Errorf("%s: %s, valid %t", c.op, got, valid)
		}
	}
	proposal := &wire.Frame{Body: &wire.Frame_Propose{Propose: &wire.Propose{}}}
	if s.checkAnswer(proposal, &wire.Frame{Body: &wire.Frame_Pong{Pong: &wire.Pong{}}}) {
		t.Error("a proposal succeeds without an ack")
	}
}

func TestDeletedAppIsRetryable(t *testing.T) {
	err := plantScope(t).checkFrame(&wire.Frame{Body: &wire.Frame_Follow{Follow: &wire.Follow{App: "old"}}}, fromSite)
	if wire.Code(err) != wire.CodeStale {
		t.Errorf("a site that has missed a deletion gets %v", err)
	}
}

func TestExportNamesNoOtherApp(t *testing.T) {
	for app, want := range map[string]string{"bank": "demo/", "demo": "demo/r", "zoo": "\U0010ffff/"} {
		c := &wire.Copy{Group: 2, App: app, Room: "r"}
		if err := plantScope(t).checkFrame(&wire.Frame{Body: &wire.Frame_Copy{Copy: c}}, toSite); err != nil || c.App+"/"+c.Room != want {
			t.Errorf("the cursor in %s became %q/%q, %v", app, c.App, c.Room, err)
		}
	}
}
