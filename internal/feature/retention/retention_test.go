package retention

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestAppsWithLongRetentionAreCheckedLessOften(t *testing.T) {
	apps := []directory.App{
		{Name: "count", Settings: directory.Settings{KeepS: 86400, KeepMessages: 10}},
		{Name: "day", Settings: directory.Settings{KeepS: 86400}},
		{Name: "year", Settings: directory.Settings{KeepS: 365 * 86400}},
	}
	start, lastChecked := time.Unix(1_700_000_000, 0), map[string]time.Time{}
	for _, step := range []struct {
		after time.Duration
		want  []string
	}{
		{0, []string{"count", "day", "year"}},
		{10 * time.Minute, []string{"count"}},
		{30 * time.Minute, []string{"count", "day"}},
		{40 * time.Minute, []string{"count"}},
		{maxExpiryInterval, []string{"count", "day", "year"}},
	} {
		if got := slices.Sorted(maps.Keys(dueApps(apps, lastChecked, start.Add(step.after)))); !slices.Equal(got, step.want) {
			t.Errorf("after %v: due apps = %v, want %v", step.after, got, step.want)
		}
	}
}

func TestScrubRecordsKeepTheirDiskFormat(t *testing.T) {
	id := room.ID{App: "demo", Room: "lobby"}
	const movedKey = "s\x00\x00\x00\x07demo\x00lobby"
	if got := string(movedRoomRecord(7, id).Key); got != movedKey {
		t.Errorf("moved room key = %q, want %q", got, movedKey)
	}
	if group, got := parseMovedRoom([]byte(movedKey)); group != 7 || got != id {
		t.Errorf("parseMovedRoom = %d, %v, want 7, %v", group, got, id)
	}

	scrub := scheduledScrub{group: 7, scrubs: 2, period: 3}
	const scheduledKey = "o\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x03"
	if got := string(scrub.key()); got != scheduledKey {
		t.Errorf("scheduled scrub key = %q, want %q", got, scheduledKey)
	}
	if got := parseScheduledScrub([]byte(scheduledKey)); got != scrub {
		t.Errorf("parseScheduledScrub = %+v, want %+v", got, scrub)
	}

	completed := completedRecord(7, 5)
	if string(completed.Key) != "z\x00\x00\x00\x07" || string(completed.Value) != "\x00\x00\x00\x00\x00\x00\x00\x05" {
		t.Errorf("completed scrub record = %q: %q", completed.Key, completed.Value)
	}
	if group, n := parseCompleted(completed); group != 7 || n != 5 {
		t.Errorf("parseCompleted = %d, %d, want 7, 5", group, n)
	}
}

func TestScanRefusesAnEmptyAppName(t *testing.T) {
	if _, err := new(Service).scanStep(t.Context(), 1, "", "", nil); wire.Code(err) != wire.CodeBadRequest {
		t.Errorf("scanStep = %v, want %s", err, wire.CodeBadRequest)
	}
}

func TestForgetJobsAreLimitedAndPolled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs forgetJobs
		release, started := make(chan struct{}), 0
		spawn := func(f func()) { started++; go f() }
		poll := func(app string, user int) (admin.ForgottenInfo, error) {
			return jobs.poll(t.Context(), room.ID{App: app, Room: fmt.Sprint(user)}, spawn, func() (admin.ForgottenInfo, error) {
				<-release
				return admin.ForgottenInfo{Done: true}, nil
			})
		}
		expect := func(app string, user int, done bool, wantStarted int) {
			t.Helper()
			if info, err := poll(app, user); err != nil || info.Done != done || started != wantStarted {
				t.Errorf("poll(%s, %d) = %+v, %v with %d jobs started; want done=%v with %d", app, user, info, err, started, done, wantStarted)
			}
		}
		const limit = maxConcurrentForgets
		for user := range limit {
			expect("demo", user, false, user+1)
		}
		if _, err := poll("demo", limit); wire.Code(err) != wire.CodeOverloaded {
			t.Errorf("job over the limit: %v, want %s", err, wire.CodeOverloaded)
		}
		expect("demo", 0, false, limit)    // a running job can be polled at the limit
		expect("other", 0, false, limit+1) // the limit is per app

		close(release)
		synctest.Wait()
		expect("demo", 0, true, limit+1) // the stored result
		expect("demo", 0, true, limit+2) // a new job
		time.Sleep(forgetResultTTL + time.Second)
		expect("demo", 1, true, limit+3) // the stored result has expired
	})
}

func TestRestoreDuringLastPassKeepsErasureOpen(t *testing.T) {
	u := unfinishedErasures{users: map[string]*unfinished{}}
	for i, step := range []struct {
		kind   erasurelog.Kind
		covers uint64
		open   int
	}{{erasurelog.Untracked, 0, 0}, {erasurelog.Begun, 0, 1}, {erasurelog.Restored, 0, 1}, {erasurelog.Finished, 0, 1}, {erasurelog.Finished, 3, 0}} {
		c := erasurelog.Record{Kind: step.kind, User: "bob", Until: 5, Covers: step.covers}.Command("demo", "id")
		u.add(&room.Event{Seq: uint64(i + 1), TS: 5, Kind: c.Kind, Type: c.Type, ClientMsgID: c.ClientMsgID, Detail: c.Detail})
		if len(u.users) != step.open {
			t.Errorf("%d erasures are open after %+v", len(u.users), step)
		}
	}
}

func TestMoveIntoRecoveredGroupIsNoRestore(t *testing.T) {
	const earlier, recovered, later = 1000, 2000, 3000
	for name, c := range map[string]struct {
		epoch, groupEpoch uint64 // epoch is the one that clients see
		want              bool
	}{
		"ordinary":                        {1, 0, false},
		"created in a recovered group":    {1 + recovered, recovered, false},
		"moved into a recovered group":    {1, recovered, false},
		"restored":                        {later, 0, true},
		"restored into a recovered group": {later, recovered, true},
		"restored, then moved into one":   {earlier, recovered, true},
	} {
		if got := mayBeRestored(room.State{Epoch: c.epoch - c.groupEpoch}, c.groupEpoch); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestErasingSiteSendsKeepsRoomRules(t *testing.T) {
	for key, want := range map[string]bool{"title": true, room.SettingKeep: false, room.SettingNotify: false} {
		if got := hasErasableContent(&room.Event{Kind: room.Set, Detail: &room.Detail{Key: key}}); got != want {
			t.Errorf("%s is erased: %v, want %v", key, got, want)
		}
	}
}
