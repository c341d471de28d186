package regions_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// awaitReplicas waits until all groups with a region's default policy have the given voters and learners.
func (w *world) awaitReplicas(region, want string) {
	w.T.Helper()
	w.await(region+" to have "+want, func() (any, bool) {
		var seen []string
		for _, g := range w.groups() {
			if r := g.Replicas(); g.ID != 0 && g.Region == region && g.Equal(directory.Class{}) {
				seen = append(seen, fmt.Sprint(slices.Sorted(slices.Values(r.Voters)), r.Learners))
			}
		}
		return seen, slices.Equal(slices.Compact(seen), []string{want})
	})
}

// finding returns the doctor's finding with a code, or the zero value.
func (w *world) finding(code string) admin.Finding {
	for _, f := range w.Diagnose(w.First().ID()).Findings {
		if f.Code == code {
			return f
		}
	}
	return admin.Finding{}
}

func (w *world) expectNoFinding(code string) {
	w.T.Helper()
	if f := w.finding(code); f.Code != "" {
		w.T.Errorf("the doctor reports %+v", f)
	}
}

func lenders(region, from string) admin.SetLendersArgs {
	return admin.SetLendersArgs{Region: region, From: strings.Fields(from)}
}

func TestChosenLenders(t *testing.T) {
	inWorld(t, "fra lhr iad sin", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.StartAll()
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		w.AddSite("plant", 1, "demo")
		refusals := map[string]string{"fra plant": "is a site", "fra mars": "not found", "lhr": "its own lender"}
		for from, want := range refusals {
			_, err := try(w, admin.SetLenders, lenders("lhr", from))
			w.expect(err, want)
		}
		w.expect(call(w, admin.SetLenders, lenders("lhr", "")), "Applied:false", "only one copy would remain, on lhr-1")
		w.expect(call(w, admin.SetLenders, lenders("lhr", "fra")), "Applied:false", "fewer than three voters",
			"--fewer-copies")

		alice := w.connect("alice", "lhr-1")
		w.Say(alice, "~lhr/tea", "hello", 1)
		w.expect(call(w, admin.SetLenders, lenders("lhr", "sin fra")), "Applied:true", "To:[lhr fra sin]")
		w.awaitReplicas("lhr", "[fra-1 lhr-1 sin-1] []")
		const secret = "Vk3pQ8zX1mRt"
		w.Say(alice, "~lhr/tea", secret, 1)
		if found := w.Holds("iad-1", secret); len(found) > 0 {
			t.Errorf("a former lender has the text in %v", found)
		}
		w.expect(w.region("lhr"), "LendersChosen:true Lenders:[fra sin]")
		w.expectNoFinding("lenders_far") // iad is nearer than sin, but the operator knew that
		w.expect(call(w, admin.CloseRegion, admin.CloseRegionArgs{Region: "sin"}), "Applied:false",
			"regions lenders lhr --auto")

		w.destroy("sin")
		w.awaitReplicas("lhr", "[lhr-1] [fra-1]")
		w.expect(w.finding("lenders_gone"), "region lhr", "without nodes: sin")
		w.expect(call(w, admin.SetLenders, admin.SetLendersArgs{Region: "lhr", Automatic: true}), "Applied:true")
		w.awaitReplicas("lhr", "[fra-1 iad-1 lhr-1] []")
		w.expectNoFinding("lenders_gone")
		w.ExpectNextSeq(alice, "~lhr/tea", 3)
	})
}

// Sydney has borrowed from far regions. Without a choice, no leader replaces its second lender.
func TestDoctorSuggestsNearerLender(t *testing.T) {
	inWorld(t, "fra sin syd nrt", func(t *testing.T, w *world) {
		w.Before = simcluster.WithLocality
		w.StartAll()
		w.awaitThreeVoters()
		call(w, admin.SetLenders, lenders("syd", "sin fra"))
		w.awaitReplicas("syd", "[fra-1 sin-1 syd-1] []")
		call(w, admin.SetLenders, admin.SetLendersArgs{Region: "syd", Automatic: true})
		time.Sleep(time.Minute)
		w.awaitReplicas("syd", "[fra-1 sin-1 syd-1] []")
		w.expect(w.finding("lenders_far"), "region syd", "edge-node regions lenders syd nrt,fra,sin")

		plan := call(w, admin.SetLenders, lenders("syd", "nrt fra sin"))
		for _, move := range plan.Moves {
			slices.Sort(move.To) // voters have no order
		}
		w.expect(plan, "To:[nrt sin syd]")
		w.awaitReplicas("syd", "[nrt-1 sin-1 syd-1] []")
		w.expectNoFinding("lenders_far")

		w.destroy("nrt")
		w.awaitReplicas("syd", "[fra-1 sin-1 syd-1] []") // the spare
		w.expectNoFinding("lenders_gone")
	})
}

func TestLendersNeedLevel7(t *testing.T) {
	inWorld(t, "fra iad", func(t *testing.T, w *world) {
		w.MaxFeatureLevel = int(directory.LevelRelease06)
		w.StartAll()
		time.Sleep(10 * time.Second)
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.SetLenders, lenders("fra", "iad"))
		w.expect(err, "needs feature level 7")
	})
}
