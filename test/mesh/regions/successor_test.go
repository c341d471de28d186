package regions_test

import (
	"crypto/rand"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestPlanNamesWhatDependsOnTheRegion(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.StartAll()
		w.Say(w.connect("alice", "fra-1"), "ward", "hello", 1)
		w.MoveDemoRoom("ward", "iad")
		call(w, admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{"bob"}, Home: "iad"})
		for name, regions := range map[string][]string{"local": {"iad"}, "roaming": {"iad", "fra"}} {
			call(w, admin.PutBot, admin.PutBotArgs{App: "demo", Bot: admin.Bot{Name: name, URL: llmtest.URL, Model: llmtest.Model, Regions: regions}})
		}
		time.Sleep(3 * time.Second)
		w.expect(call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "iad", DryRun: true}),
			`--regions: "local" of demo Commands`, `move with their groups: "ward" of demo`, "their rooms move with the groups: demo")
	})
}

// What an operator sends to the successor stays there when the closed region opens again.
func TestMovesToTheSuccessorLast(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.StartAll()
		setHome := func(home string) {
			call(w, admin.SetUserHomes, admin.SetUserHomesArgs{App: "demo", Users: []string{"bob"}, Home: home})
			time.Sleep(30 * time.Second)
		}
		alice, direct := w.connect("alice", "fra-1"), client.DirectRoom("alice", "bob")
		for _, name := range []string{"moved", "left", direct} {
			w.Say(alice, name, "hello", 1)
		}
		w.MoveDemoRoom("moved", "iad")
		w.MoveDemoRoom("left", "iad")
		setHome("iad")

		w.closeRegion("iad")
		w.MoveDemoRoom("moved", "fra")
		setHome("fra")
		call(w, admin.OpenRegion, admin.OpenRegionArgs{Region: "iad"})
		time.Sleep(30 * time.Second)
		for name, want := range map[string]string{"moved": "fra", direct: "fra", "left": "iad"} {
			if got := w.RegionsHolding("demo", name); !slices.Equal(got, []string{want}) {
				t.Errorf("%s is in %v, want %s", name, got, want)
			}
		}
	})
}

// Below feature level 6, no closure follows the revocation.
func TestDirectoryKeepsThreeVotersWithoutGlobalGroups(t *testing.T) {
	inWorld(t, "fra iad iad sin", func(t *testing.T, w *world) {
		w.MaxFeatureLevel = int(directory.LevelRelease05)
		w.StartAll()
		awaitVoters := func(want func(voters []string) bool) {
			w.await("the directory's voters", func() (any, bool) {
				voters := w.First().Directory().Root().Voters
				return voters, len(voters) == 3 && want(voters)
			})
		}
		time.Sleep(time.Minute)
		awaitVoters(func(voters []string) bool { return slices.Contains(voters, "sin-1") })
		w.destroy("sin")
		awaitVoters(func(voters []string) bool { return !slices.Contains(voters, "sin-1") })
	})
}

func TestAppsThatLeaveTheGlobalGroups(t *testing.T) {
	inWorld(t, "fra iad sin", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.StartAll()
		w.AwaitDirectory("the global groups", func(s *directory.State) bool { return s.IsGlobal("demo") && s.GlobalSettled() })
		ok(t, w.Put("*", "iad"))
		w.expect(w.Diagnose("fra-1").Notes, "a rule for '*'", ": demo.")

		call(w, admin.SetApp, admin.SetAppArgs{ID: rand.Text(), App: "demo", Settings: []string{"any_region=no"}})
		w.AwaitDirectory("a settled placement", func(s *directory.State) bool { return !s.IsGlobal("demo") && s.GlobalSettled() })
	})
}
