package migration

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/peerop"
)

func report(node string, seconds float64, sent, delivered uint64, subscribers int) peerop.NodeTraffic {
	return peerop.NodeTraffic{Node: node, Seconds: seconds, PeopleInfo: admin.PeopleInfo{Region: node[:3], Said: sent, Heard: delivered, Follows: subscribers}}
}

func site(node string) geo.Site { return geo.Site{Node: node, Region: node[:3]} }

func TestTrafficIsSummedByRegion(t *testing.T) {
	people, events, measured := sumByRegion([]peerop.NodeTraffic{
		report("iad-1", 90, 1, 2, 3), report("fra-1", 80, 10, 20, 1), report("fra-2", 70, 5, 0, 1), report("sin-1", 60, 0, 0, 0),
	})
	want := []admin.PeopleInfo{{Region: "fra", Said: 15, Heard: 20, Follows: 2}, {Region: "iad", Said: 1, Heard: 2, Follows: 3}}
	if !slices.Equal(people, want) || events != 38 || measured != time.Minute {
		t.Errorf("sumByRegion = %v, %d, %v; want %v, 38, 1m", people, events, measured, want)
	}
	if people, _, _ := sumByRegion([]peerop.NodeTraffic{report("fra-1", 1, 0, 0, 0)}); people == nil {
		t.Error("an idle room has a nil list, which would encode as null")
	}
}

func TestSubscribersStandInForMissingTraffic(t *testing.T) {
	got := trafficRates([]peerop.NodeTraffic{report("fra-1", 10, 0, 0, 3), report("iad-1", 10, 0, 0, 0)})
	if want := []geo.People{{Site: site("fra-1"), Said: 3, Heard: 3}}; !slices.Equal(got, want) {
		t.Errorf("without traffic: %v, want %v", got, want)
	}
	got = trafficRates([]peerop.NodeTraffic{report("fra-1", 10, 0, 0, 3), report("iad-1", 10, 20, 40, 1)})
	if want := []geo.People{{Site: site("iad-1"), Said: 2, Heard: 4}}; !slices.Equal(got, want) {
		t.Errorf("with traffic: %v, want %v", got, want)
	}
}

func TestReportedLinksAreSymmetric(t *testing.T) {
	links := reportedLinks([]peerop.NodeTraffic{
		{Node: "fra-1", RegionLinks: []admin.LinkFacts{{To: "iad", RTT: 90}, {To: "sin", RTT: 160}}},
		{Node: "iad-1", RegionLinks: []admin.LinkFacts{{To: "fra", RTT: 80}}},
	}, func(a, b geo.Site) geo.Link { return geo.Link{RTT: time.Second} })
	for pair, want := range map[[2]string]time.Duration{
		{"fra-1", "iad-1"}: 80 * time.Millisecond,
		{"fra-1", "sin-1"}: 160 * time.Millisecond,
		{"iad-1", "sin-1"}: time.Second,
	} {
		a, b := site(pair[0]), site(pair[1])
		if there, back := links(a, b).RTT, links(b, a).RTT; there != want || back != want {
			t.Errorf("%v: %v there and %v back, want %v", pair, there, back, want)
		}
	}
}
