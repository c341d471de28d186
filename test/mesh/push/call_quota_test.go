package push_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func (d *callDevice) expectRefusal(action string, seq uint64, quota string) {
	d.T.Helper()
	_, err := d.another().try(admin.CallRequest{Action: action, Seq: seq})
	if e := wire.AsError(err); e.GetCode() != wire.CodeTooMany || e.Quota != quota || e.Retryable {
		d.T.Errorf("%s: got %v, want a refusal by %s", action, err, quota)
	}
}

// sendAsCallee sends through the caller's node, so the callee's own node must learn of the bytes.
func (m *callMedia) sendAsCallee(bytes int) {
	_, err := m.ends[1].WriteTo(make([]byte, bytes), m.ends[0].LocalAddr())
	ok(m.T, err)
	time.Sleep(12 * time.Second) // the relay's next report
}

func (m *callMedia) exceedQuota(bytes int) {
	m.T.Helper()
	m.sendAsCallee(bytes)
	m.expectStop("beyond a quota")
}

func TestCallQuotas(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	inCallWorld(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.PushWorld) {
		w.SetProfileSetting("user_call_bytes=900")
		w.SetProfileSetting("call_bytes=1500")
		alice, bob := callPair(w, "alice", "bob")
		media := connectCall(alice, bob)
		media.sendAsCallee(500)
		w.MoveDemoRoom(alice.room, "fra")
		w.MoveDemoRoom(alice.room, "iad")
		media.expectFlow("within the limit", true)
		media.exceedQuota(500)
		bob.expectRefusal("start", 0, admin.QuotaUserCallBytes)
		bob.expectRefusal("answer", alice.another().do("start", 0, "ringing caller").Call.Seq, admin.QuotaUserCallBytes)

		carol, dave := callPair(w, "carol", "dave")
		connectCall(carol, dave).exceedQuota(600)
		dave.expectRefusal("start", 0, admin.QuotaCallBytes)
		w.StopAll()
		w.StartAll()
		time.Sleep(10 * time.Second)
		_, dave = callPair(w, "carol", "dave")
		dave.expectRefusal("start", 0, admin.QuotaCallBytes)

		// A backup has the quotas, but not the day's counters.
		saved := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(10 * time.Second)
		w.MustRestore(archive, saved, backup.RestoreOptions{MergeSettings: true})
		time.Sleep(5 * time.Second)
		erin, frank := callPair(w, "erin", "frank")
		connectCall(erin, frank).exceedQuota(1000)
		frank.expectRefusal("start", 0, admin.QuotaUserCallBytes)
		connectCall(callPair(w, "gina", "hugo")).exceedQuota(600)
		erin.expectRefusal("start", 0, admin.QuotaCallBytes)

		_, err := w.First().Operate(t.Context(), "apps.set", "turn", "demo", "turn_urls=turns:turn.test:443", "turn_secret=north-wind")
		ok(t, err)
		seq := erin.another().do("start", 0, "ringing caller").Call.Seq
		time.Sleep(2 * time.Second)
		frank.another().do("answer", seq, "active callee")
	})
}

func TestCallQuotasAtOfflineSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitDirectory("feature level 5", func(s *directory.State) bool { return s.Level() >= directory.LevelRelease05 })
		w.SetProfileSetting("user_call_bytes=900")
		w.SetProfileSetting("call_bytes=1500")
		enableCalls(w.World)
		atSite := func(user, other string) *callDevice {
			c := w.SignIn(simcluster.ViaBox, edge.Claims{User: user, Home: "plant"})
			w.AwaitHome(user, "plant")
			return newCallDevice(w.World, c, user, other)
		}
		pia, ole, ida, jan := atSite("pia", "ole"), atSite("ole", "pia"), atSite("ida", "jan"), atSite("jan", "ida")
		kai := newCallDevice(w.World, w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), "kai", "lea")
		w.CutSite("plant")
		time.Sleep(time.Minute)
		connectCall(pia, ole).exceedQuota(1000)
		ole.expectRefusal("start", 0, admin.QuotaUserCallBytes)
		connectCall(ida, jan).exceedQuota(600)
		ida.expectRefusal("start", 0, admin.QuotaCallBytes)

		// The cloud learns of the site's bytes only after the cut.
		kai.do("end", kai.do("start", 0, "ringing caller").Call.Seq, "missed caller")
		w.Net.Heal()
		time.Sleep(time.Minute)
		kai.expectRefusal("start", 0, admin.QuotaCallBytes)
		ida.expectRefusal("start", 0, admin.QuotaCallBytes)
	})
}
