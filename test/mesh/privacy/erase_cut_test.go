package privacy_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func expectUnfinished(w *simcluster.HomesWorld, want bool) {
	w.T.Helper()
	w.Expect(fmt.Sprint("doctor reports an unfinished erasure: ", want), func() string {
		unfinished := func(f admin.Finding) bool { return f.Code == "erasure_unfinished" }
		reported := slices.ContainsFunc(w.Diagnose("fra-1").Findings, unfinished)
		return fmt.Sprint("doctor reports an unfinished erasure: ", reported)
	})
}

// sayForReusedID sends as the app's backend does, without a token of the user.
func sayForReusedID(w *simcluster.HomesWorld, node int, name, text string) uint64 {
	w.T.Helper()
	backend := w.SignIn(node, edge.Claims{User: "server", ActAs: "*"})
	defer backend.Close()
	return simcluster.Say(w.T, backend, client.Message{Room: name, ActAs: reusedID, Content: text})
}

// No token says whose these messages are. Only the cloud knows of the erasure.
func TestErasureCoversBackendDuringCut(t *testing.T) {
	withSync := func(w *simcluster.World) { w.Sync = true }
	simcluster.WithHomesWorld(t, withSync, func(t *testing.T, w *simcluster.HomesWorld) {
		const line = "plant/line"
		w.AwaitHome(reusedID, "")
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"})
		w.Say(ola, line, "ola")
		w.Say(ola, "plant/team", "ola")
		eraseDuringCut(w)
		expectUnfinished(w, true)

		late := sayForReusedID(w, simcluster.ViaBox, line, "Erasable")
		simcluster.Say(t, ola, client.Forwarding(line, late, "plant/team"))
		time.Sleep(10 * time.Second)
		w.PowerCycle(simcluster.ViaBox)
		w.PowerCycle(simcluster.ViaCloud)
		sayForReusedID(w, simcluster.ViaBox, line, "Erasable, after a restart")
		time.Sleep(10 * time.Second)
		w.Net.Heal()

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		time.Sleep(5 * time.Second)
		sayForReusedID(w, simcluster.ViaBox, line, "new after the cut")
		sayForReusedID(w, simcluster.ViaCloud, "lobby", "new in the cloud")
		expectContents(w, line, "ola", "new after the cut")
		expectContents(w, "plant/team", "ola")
		expectContents(w, "lobby", "new in the cloud")
		expectUnfinished(w, false)
	})
}

// The new user comes while the site still has the old inbox.
func TestErasureSparesWhatNewUserStoredDuringCut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.SetHome("plant", reusedID, "ola")
		w.AwaitHome(reusedID, "plant")
		old := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"})
		w.Group("plant/old-team", ola, old)
		eraseDuringCut(w)
		w.Rename(old, "Erasable")
		ok(t, old.Close())
		time.Sleep(30 * time.Second)

		successor := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		w.Group("plant/new-team", ola, successor)
		sayForReusedID(w, simcluster.ViaBox, "plant/line", "new")
		later := client.Message{Room: "plant/new-team", Content: "new, scheduled"}
		simcluster.Say(t, successor, client.Later(reusedID, later, time.Now().Add(time.Hour)))
		time.Sleep(5 * time.Second)
		w.Net.Heal()

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "plant/line", "new")
		expectContents(w, room.InboxID(reusedID), "new, scheduled")
		w.Expect("1: ola owner", func() string { return people(t, ola, "plant/old-team") })
		w.ExpectList(w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID}), "plant/new-team=0")
	})
}

// viaNode queries one node as an operator.
type viaNode struct{ *simcluster.Running }

func (v viaNode) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return v.Node.Operate(ctx, what, args...)
}

// Both users are active in a region that is cut off, and a room leaves it before the erasure has finished.
func TestErasureFinishesAfterCutOfRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra", "iad")}
		defer w.Close()
		w.Survive = geo.SurviveNone
		w.StartAll()
		const fra, ward = 0, "~fra/ward" // the erasure log is in iad
		old := w.SignIn(fra, edge.Claims{User: reusedID})
		w.Say(old, ward, "before")
		time.Sleep(5 * time.Second)
		w.Net.Cut([]string{w.Host("fra-1")}, []string{w.Host("iad-1")})
		time.Sleep(20 * time.Second)
		if report, err := erase.Said(t.Context(), viaNode{w.Nodes["iad-1"]}, "demo", reusedID); !report.Continues {
			t.Fatalf("erasing during a cut: %+v, %v", report, err)
		}
		w.Say(old, ward, "Erasable")
		sayForReusedID(w, fra, ward, "Erasable, by the backend")
		simcluster.Say(t, old, client.Message{Room: "~iad/desk", Content: "Erasable, accepted", Level: client.LevelAccepted})
		time.Sleep(30 * time.Second)
		w.Say(w.SignIn(fra, edge.Claims{User: reusedID}), ward, "new")
		w.Net.Heal()
		w.Expect("moved: true <nil>", func() string {
			args := admin.MoveRoomArgs{App: "demo", Room: ward, Region: "iad"}
			move, err := simcluster.OperateOn(w.World, "fra-1", admin.MoveRoom, args)
			return fmt.Sprint("moved: ", move.Moved, err)
		})

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, ward, "new")
		expectContents(w, "~iad/desk")
	})
}

// The links of a region return one by one, so a new user's pending send gets there before the erasure.
func TestErasureSparesNewUserWhileLinksReturn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := []string{"fra", "iad", "sin"}
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, regions...)}
		defer w.Close()
		admitReusedID(w.World)
		w.Survive = geo.SurviveNone
		w.StartAll()
		parts := w.First().Parts
		log, _ := parts.Cluster.State().Group(parts.Router.LikelyGroup(room.ID{App: "demo", Room: room.ErasedRoom}))
		near := slices.Index(regions, log.Region)
		far, between := (near+1)%3, (near+2)%3
		ward := "~" + regions[far] + "/ward"
		w.Say(w.SignIn(far, edge.Claims{User: reusedID}), ward, "before")
		time.Sleep(5 * time.Second)
		host := func(region int) []string { return []string{w.Host(regions[region] + "-1")} }
		w.Net.Cut(host(far), append(host(near), host(between)...))
		time.Sleep(20 * time.Second)
		args := admin.RecordErasureArgs{ID: "1", App: "demo", User: reusedID}
		_, err := simcluster.OperateOn(w.World, regions[near]+"-1", admin.RecordErasure, args)
		ok(t, err)
		time.Sleep(time.Second)
		sayForReusedID(w, far, ward, "Erasable")
		time.Sleep(30 * time.Second)
		successor := w.SignIn(between, edge.Claims{User: reusedID})
		simcluster.Say(t, successor, client.Message{Room: ward, Content: "new", Level: client.LevelAccepted})
		time.Sleep(2 * time.Minute) // other users' tokens are forgotten by then
		w.Net.Heal()
		w.Net.Cut(host(far), host(near))
		time.Sleep(time.Minute)
		w.Net.Heal()

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, ward, "new")
	})
}

func tokenWithoutIssueTime(key edge.Key) string {
	encode := base64.RawURLEncoding.EncodeToString
	header := fmt.Appendf(nil, `{"alg":"HS256","kid":%q}`, key.ID)
	claims := fmt.Appendf(nil, `{"app":"demo","sub":%q,"exp":%d}`, reusedID, time.Now().Add(time.Hour).Unix())
	unsigned, mac := encode(header)+"."+encode(claims), hmac.New(sha256.New, key.Secret)
	mac.Write([]byte(unsigned))
	return unsigned + "." + encode(mac.Sum(nil))
}

// Nothing says whose a token without iat is, so what follows it is kept.
func TestErasureSparesTokenWithoutIssueTime(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		const line = "plant/line"
		w.Say(w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"}), line, "ola")
		eraseDuringCut(w)
		sayForReusedID(w, simcluster.ViaBox, line, "Erasable")
		time.Sleep(30 * time.Second)

		w.Say(w.SignInWith(simcluster.ViaBox, reusedID, tokenWithoutIssueTime(w.Key)), line, "new")
		time.Sleep(5 * time.Second)
		w.Net.Heal()

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, line, "ola", "new")
	})
}
