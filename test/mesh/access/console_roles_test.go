package access_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/audit"
	"github.com/starling-im/starling/internal/feature/rooms"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Every method of the API is called by each console role and by a suspended user. The table in the
// guide says who gets through, and a method that it lacks must be for administrators only.
func TestEveryCallByRole(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		guide, err := os.ReadFile(simcluster.RepoRoot + "/docs/guide/console.md")
		ok(t, err)
		documented := func(role, method string) bool {
			return slices.ContainsFunc(strings.Split(string(guide), "\n"), func(line string) bool {
				return strings.HasPrefix(line, "| `") && strings.Contains(line, "`"+role+"`") && strings.Contains(line, "`"+method+"`")
			})
		}
		w.SetSuspended(simcluster.TrollID, true)
		suspended := w.Backend(w.Key, edge.Claims{User: simcluster.TrollID}, 0)
		methods := slices.Sorted(maps.Keys(apiMethods(t)))
		for _, method := range methods {
			if got := suspended.PostJSON(t, method, "{}"); !strings.HasPrefix(got, "Forbidden") || !strings.Contains(got, simcluster.SuspendedText) {
				t.Errorf("%s by a suspended user: %s", method, got)
			}
		}
		for _, s := range []struct{ app, role string }{{"demo", "admin"}, {"demo", "moderator"}, {"demo", "read-only"}, {"", "read-only"}} {
			tab, passed := signedIn(w, 0, "ana", s.app, s.role), 0
			for _, method := range methods {
				_, name, _ := strings.Cut(method, "/")
				want := http.StatusForbidden
				if s.role == "admin" || documented(s.role, name) {
					want, passed = http.StatusBadRequest, passed+1
					if kind := simcluster.APICalls[name].Kind; s.role == "read-only" && kind != simcluster.ReadsApp && kind != simcluster.ReadsRuntime {
						t.Errorf("the role read-only may call %s, which is no read", name)
					}
				}
				tab.call(want, method, `{"noSuchField":1}`) // the API refuses it, so nothing changes
			}
			t.Logf("%s of %q: %d of %d methods", s.role, s.app, passed, len(methods))
		}
	})
}

func TestModeratorActsAndIsRecorded(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		for _, bad := range []admin.ConsoleLinkArgs{{Name: "x", Role: "moderator"}, {Name: "x", App: "demo", Role: "Moderator"}} {
			if _, err := simcluster.OperateOn(w, "fra-1", admin.ConsoleLink, bad); wire.Code(err) != wire.CodeBadRequest {
				t.Errorf("a link for %+v: %v", bad, err)
			}
		}
		ana, mo, viewer := signedIn(w, 0, "ana", "demo"), signedIn(w, 1, "Mo Díaz", "demo", "moderator"), signedIn(w, 0, "vi", "demo", "read-only")
		viewer.call(200, "ModerationService/ListAuditEntries", "{}")
		viewer.call(403, "NodeService/ListNodes", "{}")
		ana.call(200, "RoomService/CreateRoom", `{"room":"r1","access":"ACCESS_GROUP","actAs":"odo","members":["troll"],"settings":{"title":"Café Crew"}}`)
		for query, want := range map[string]bool{"crew cafe": true, "crew tea": false} {
			if got := mo.call(200, "RoomService/ListRooms", fmt.Sprintf(`{"query":%q}`, query)); strings.Contains(got, `"r1"`) != want {
				t.Errorf("the search for %q found %s", query, got)
			}
		}
		mo.call(403, "RoomService/BanMember", `{"room":"r1","user":"troll","act_as":"odo"}`)
		mo.call(403, "MessageService/RecallMessage", fmt.Sprintf(`{"room":%q,"seq":2}`, rooms.ReportsRoom))
		mo.call(403, "MessageService/ListMessages", `{"room":"\u0069nbox/odo"}`)
		mo.call(200, "RoomService/BanMember", `{"room":"r1","user":"troll"}`)
		for _, region := range []string{"iad", "fra"} {
			w.MoveDemoRoom(audit.Room, region)
		}
		mo.call(403, "ModerationService/SuspendUser", `{"user":"troll","handOver":true}`)
		mo.call(403, "ModerationService/SuspendUser", `{"user":"troll","hand_over":true}`)
		mo.call(200, "ModerationService/SuspendUser", `{"user":"troll","reason":"threats"}`)
		ana.call(403, "MessageService/RecallMessage", fmt.Sprintf(`{"room":%q,"seq":1}`, audit.Room))
		ana.call(403, "RoomService/DeleteRoom", fmt.Sprintf(`{"room":%q}`, audit.Room))

		var page struct {
			Entries []struct {
				Actor, Action, Reason string
				Fields                map[string]string
			}
		}
		ok(t, json.Unmarshal([]byte(viewer.call(200, "ModerationService/ListAuditEntries", "{}")), &page))
		const want = "[{console:Mo Díaz SuspendUser threats map[user:troll]} {console:Mo Díaz BanMember  map[room:r1 user:troll]} {console:ana CreateRoom  map[actAs:odo room:r1]}]"
		if got := fmt.Sprint(page.Entries); got != want {
			t.Errorf("the audit log is\n%s, want\n%s", got, want)
		}
		if got := ana.call(200, "RoomService/ListRooms", "{}"); strings.Contains(got, "audit") {
			t.Errorf("the rooms are %s", got)
		}
		if text := log.String(); !strings.Contains(text, `on="room=r1 user=troll actAs=odo" result=forbidden`) || strings.Contains(text, "threats") {
			t.Errorf("the node's log lacks the refusal, or has the reason:\n%s", text)
		}
	})
}
