package geo

import (
	"testing"
	"time"
)

const day = 24 * time.Hour

var newYear = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func TestWhereabouts(t *testing.T) {
	var w Whereabouts
	for _, step := range []struct {
		at                 time.Duration
		region, home, away string
	}{
		{0, "iad", "iad", ""},
		{10 * time.Minute, "fra", "fra", ""}, // a new user follows at once
		{2 * day, "sin", "fra", "sin"},
		{2*day + time.Minute, "fra", "fra", "sin"}, // a second device causes no write per connection
		{9 * day, "sin", "fra", "sin"},
		{10 * day, "fra", "fra", ""},
		{11 * day, "sin", "fra", "sin"}, // a new journey counts from its start
		{24 * day, "sin", "fra", "sin"},
		{25 * day, "sin", "sin", ""},
	} {
		if w = w.Seen(step.region, newYear.Add(step.at)); w.Home != step.home || w.Away != step.away {
			t.Fatalf("after %v in %s: %+v, want home %q and away %q", step.at, step.region, w, step.home, step.away)
		}
	}
	if w.Seen("sin", newYear.Add(100*day)) != w {
		t.Error("a user at home causes a write")
	}
}

// writer is a user of a year who has been away for some time, unless away is "".
func writer(weight float64, home, away string, since time.Duration) Participant {
	w := Whereabouts{Home: home, Away: away, First: newYear.Add(-365 * day).UnixMilli(), Changed: newYear.Add(-since).UnixMilli()}
	return Participant{Whereabouts: w, Weight: weight, Writes: true}
}

func TestRegionFor(t *testing.T) {
	at := func(weight float64, home string) Participant { return writer(weight, home, "", 0) }
	newcomer := Participant{Whereabouts: Whereabouts{}.Seen("sin", newYear.Add(-time.Hour)), Weight: 1, Writes: true}
	young := func(u *RoomUse) { u.Age, u.Sends, u.Bytes = time.Second, 1, 300 }
	for _, test := range []struct {
		name   string
		people []Participant
		change func(*RoomUse)
		want   string
	}{
		{"a new room", []Participant{at(1, "sin"), at(1, "sin")}, young, "sin"},
		{"a new room of neighbours", []Participant{at(1, "ams"), at(1, "ams")}, young, "ams"},
		{"nobody has connected", []Participant{{Weight: 1}}, young, "fra"},
		{"a direct room between two regions", []Participant{at(1, "sin"), at(1, "fra")}, young, "fra"},
		{"users of a PoP", []Participant{at(1, "cgk"), at(1, "cgk")}, young, "sin"},
		{"a forbidden region", []Participant{at(1, "sin")}, func(u *RoomUse) { u.Allowed = nil }, "fra"},
		{"a year of history", []Participant{at(1, "sin"), at(1, "sin")}, nil, "sin"},
		{"little traffic for its size", []Participant{at(1, "sin"), at(1, "sin")}, func(u *RoomUse) { u.Sends = 20 }, "fra"},
		{"many earlier moves", []Participant{at(1, "sin"), at(1, "sin")}, func(u *RoomUse) { u.Moves = 5 }, "fra"},
		{"a talkative member's week abroad", []Participant{writer(60, "fra", "sin", 7*day), at(4, "fra")}, nil, "fra"},
		{"a visit to the other user", []Participant{writer(1, "fra", "sin", 7*day), at(1, "sin")}, nil, "fra"},
		{"all writers have just moved", []Participant{writer(1, "fra", "sin", time.Hour), writer(1, "fra", "sin", time.Hour)}, nil, "fra"},
		{"all writers have moved", []Participant{writer(1, "fra", "sin", 13*time.Hour), writer(1, "fra", "sin", 13*time.Hour)}, nil, "sin"},
		{"writers around the world", []Participant{at(26, "sin"), at(18, "fra"), at(20, "iad")}, nil, "fra"},
		{"the first writer who reconnects", []Participant{newcomer, {Weight: 9, Writes: true}}, nil, "fra"},
		{"a large inbox", []Participant{at(1, "sin")}, func(u *RoomUse) { u.Inbox, u.Sends = true, 1 }, "sin"},
		{"a traveller's inbox", []Participant{writer(1, "fra", "sin", 7*day)}, func(u *RoomUse) { u.Inbox = true }, "fra"},
		{"a distant quorum", []Participant{at(1, "sin")}, func(u *RoomUse) { u.Allowed = []Destination{{"sin", 170 * time.Millisecond}} }, "sin"},
	} {
		use := RoomUse{
			Current: Destination{Region: "fra"}, Allowed: []Destination{{Region: "ams"}, {Region: "iad"}, {Region: "sin"}},
			Participants: test.people, Age: 365 * day, Sends: 400, Bytes: 3 << 20,
		}
		if test.change != nil {
			test.change(&use)
		}
		if got, why := RegionFor(use, Pops(), newYear); got != test.want {
			t.Errorf("%s: %s, because %s; want %s", test.name, got, why, test.want)
		}
	}
}
