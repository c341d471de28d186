package messaging_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A user can report a message they can read. The server sees it as it was when reported, despite
// later changes. Users cannot see reports.
func TestReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewTown(t, simcluster.FastScans), t.Context()
		server, bob, eve := w.Backend(w.Key, simcluster.Server, 3), w.Backend(w.Key, edge.Claims{User: "bob"}, 0), w.Backend(w.Key, edge.Claims{User: "eve"}, 1)
		_, err := server.CreateRoom(ctx, &apiv1.CreateRoomRequest{Room: "team", Access: apiv1.Access_ACCESS_GROUP, ActAs: "alice"})
		ok(t, err)
		_, err = server.AddMember(ctx, &apiv1.AddMemberRequest{Room: "team", User: "bob"})
		ok(t, err)
		long := strings.Repeat("\x01", 20<<10) // exceeds the message size limit as JSON
		for _, text := range []string{"cheap", long} {
			_, err = server.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "team", ActAs: "alice", Content: text})
			ok(t, err)
		}
		_, err = server.EditMessage(ctx, &apiv1.EditMessageRequest{Room: "team", ActAs: "alice", Seq: 3, Content: "cheap watches"})
		ok(t, err)
		spam := &apiv1.ReportMessageRequest{Room: "team", Seq: 3, Reason: "spam", Note: "again"}
		for n := range 11 {
			_, err = eve.ReportMessage(ctx, spam)
			simcluster.Refuses(t, "eve, who cannot read it, reports it again and again", err, []string{"not_found/not_found", "resource_exhausted/rate_limited"}[n/10])
		}
		first, err := bob.ReportMessage(ctx, spam)
		ok(t, err)
		if again, err := bob.ReportMessage(ctx, spam); err != nil || again.ReportId != first.ReportId {
			t.Errorf("the same again is %v, %v", again, err)
		}
		_, err = bob.ReportMessage(ctx, &apiv1.ReportMessageRequest{Room: "team", Seq: 4, Reason: "noise"})
		ok(t, err)
		_, err = server.RecallMessage(ctx, &apiv1.RecallMessageRequest{Room: "team", Seq: 3})
		ok(t, err)
		if _, err := bob.ListReports(ctx, &apiv1.ListReportsRequest{}); simcluster.CodeOf(err) != "permission_denied/forbidden" {
			t.Errorf("a user lists reports: %v", err)
		}
		texts := func(closed bool) (all []string) {
			page, err := server.ListReports(ctx, &apiv1.ListReportsRequest{Closed: closed})
			ok(t, err)
			for _, r := range page.Reports {
				text := r.Message.Content
				all = append(all, r.User+" "+r.Reason+" "+r.Message.User+" "+text[:min(13, len(text))]+" "+r.Outcome)
			}
			return all
		}
		noise := "bob noise alice " + long[:13] + " " // its prefix
		if is := texts(false); !slices.Equal(is, []string{noise, "bob spam alice cheap watches "}) {
			t.Errorf("there are %q", is)
		}
		done := &apiv1.CloseReportRequest{ReportId: first.ReportId, Outcome: "taken back", ActAs: "carol"}
		for range 2 {
			_, err = server.CloseReport(ctx, done)
			ok(t, err)
		}
		done.Outcome = "nothing"
		if _, err := server.CloseReport(ctx, done); simcluster.CodeOf(err) != "already_exists/exists" {
			t.Errorf("it is closed twice: %v", err)
		}
		if is, all := texts(false), texts(true); !slices.Equal(is, []string{noise}) || !slices.Equal(all, []string{noise, "bob spam alice cheap watches taken back"}) {
			t.Errorf("then there are %q, and in all %q", is, all)
		}
		ok(t, w.First().Change(ctx, "short", directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: directory.Settings{KeepS: 60}}}))
		time.Sleep(150 * time.Second)
		if all := texts(true); !slices.Equal(all, []string{noise}) {
			t.Errorf("one that nobody has closed is to stay, and there are %q", all)
		}
		for _, b := range []*simcluster.Backend{server, bob, eve} {
			b.HTTP.CloseIdleConnections()
		}
		time.Sleep(time.Second)
		w.StopAll()
	})
}
