package privacy_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestE2EEConversionEndsGroupCall(t *testing.T) {
	withE2EE(t, "fra", func(t *testing.T, w e2eeWorld) {
		w.SetProfileSetting("calls=yes")
		ann, id := w.device(0, "ann"), room.ID{App: "demo", Room: room.DirectID("ann", "bob")}
		w.device(0, "bob")
		parts := w.First().Parts
		loc, err := parts.Router.Find(t.Context(), id)
		ok(t, err)
		args := peerop.SyncGroupCallArgs{App: id.App, Room: id.Room}
		participant := admin.GroupCallParticipant{ID: 1, User: "ann"}
		args.Report.Devices = []peerop.GroupCallDevice{{GroupCallParticipant: participant}}
		report := func() peerop.GroupCallRoster {
			roster, err := query.CallLeader(w.Soon(), parts.Registry, loc.Group, peerop.SyncGroupCall, args)
			ok(t, err)
			return roster
		}
		if roster := report(); len(roster.Members) != 1 {
			t.Fatalf("before the conversion the roster is %+v", roster)
		}
		ann.sends("", conversion(id.Room))
		if roster := report(); len(roster.Refused) != 1 || roster.Refused[0].Error.Code != wire.CodeEncrypted {
			t.Errorf("afterwards it is %+v", roster)
		}
		time.Sleep(time.Second)
		if got := w.First().ContentsOf(t, id); !slices.Contains(got, "Group call, 0:00") {
			t.Errorf("the room has %q", got)
		}
	})
}
