package rooms

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

func TestMergeRoomsPrefersTheNewestReplica(t *testing.T) {
	got := mergeRooms([]admin.RoomInfo{{Room: "c", Seq: 1}, {Room: "b", Seq: 2}, {Room: "a", Seq: 9}, {Room: "b", Seq: 3}}, "a")
	if want := []admin.RoomInfo{{Room: "b", Seq: 3}, {Room: "c", Seq: 1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if mergeRooms(nil, "") == nil {
		t.Error("an empty page would be encoded as null")
	}
}

func TestRoomDescriptionFitsIntoOneResponse(t *testing.T) {
	var shown admin.RoomShown
	for i := range 20 {
		shown.Settings = append(shown.Settings, admin.SettingInfo{Name: fmt.Sprint(i), Value: strings.Repeat("<é", room.SettingBytes/3)})
	}
	for range usersPageSize {
		shown.People = append(shown.People, admin.PersonInfo{User: strings.Repeat("<", 128)})
	}
	fitResponse(&shown)
	if size := jsonSize(shown); size > query.MaxListBytes || len(shown.People) == 0 || len(shown.Settings) != 20 {
		t.Errorf("%d bytes with %d users and %d settings", size, len(shown.People), len(shown.Settings))
	}
	if value := shown.Settings[0].Value; !strings.HasSuffix(value, "…") || !utf8.ValidString(value) {
		t.Errorf("a truncated setting is %q", value)
	}
}

func TestReportLimitIsPerUserAndMinute(t *testing.T) {
	var l reportLimiter
	alice, now := relay.Peer{App: "shop", User: "alice"}, time.Unix(1000, 0)
	for i := range reportsPerMinute + 1 {
		if got := l.allow(alice, now); got != (i < reportsPerMinute) {
			t.Errorf("report %d allowed: %v", i+1, got)
		}
	}
	if !l.allow(relay.Peer{App: "shop", User: "bob"}, now) {
		t.Error("another user is refused")
	}
	if !l.allow(alice, now.Add(time.Minute)) {
		t.Error("the user is still refused after a minute")
	}
}

// Stored reports have these IDs, so they must not change.
func TestReportMessageIDIsStable(t *testing.T) {
	if got, want := reportMessageID(admin.ReportInfo{By: "alice", Room: "team", Seq: 7, Note: "ignored"}), "report-fa1091941394ec354ff70bdc09c11e14"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLongReportLeavesRoomForItsOutcome(t *testing.T) {
	report := admin.ReportInfo{Text: strings.Repeat("€", room.ContentBytes/3)}
	truncateReport(&report, room.ContentBytes-outcomeReserve)
	report.Outcome = strings.Repeat("<", maxNoteBytes)
	if size := jsonSize(report); size > room.ContentBytes || report.Text == "" || !utf8.ValidString(report.Text) {
		t.Errorf("the closed report has %d bytes, %d of them text", size, len(report.Text))
	}
}

func TestReportDropsMetadataThatCannotFit(t *testing.T) {
	report := admin.ReportInfo{Text: "text", Attachments: "[]", Metadata: admin.RawJSON(`{"a":"` + strings.Repeat("<", 4000) + `"}`)}
	if truncateReport(&report, room.ContentBytes-outcomeReserve); report != (admin.ReportInfo{Text: "text", Attachments: "[]"}) {
		t.Errorf("got %.200v", report)
	}
}
