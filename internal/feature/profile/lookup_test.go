package profile

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

// 200 users cost one request for each group. The inboxes of group 2 have moved to group 9, and group 3 is down.
func TestLookupAsksEachGroupOnce(t *testing.T) {
	var all []*search
	for i := range 200 {
		all = append(all, &search{user: fmt.Sprint(i), groups: []uint32{uint32(i%4 + 1)}, answer: new(peerop.ProfileAnswer)})
	}
	var mu sync.Mutex
	requests := map[uint32]int{}
	ask := func(group uint32, users []string) (answers []peerop.ProfileAnswer, _ error) {
		mu.Lock()
		defer mu.Unlock()
		if requests[group]++; group == 3 {
			return nil, errors.New("down")
		}
		for _, user := range users {
			answers = append(answers, map[uint32]peerop.ProfileAnswer{1: {Profile: &admin.Profile{User: user}}, 2: {Moved: 9}, 9: {Profile: &admin.Profile{User: user}}}[group])
		}
		return answers, nil
	}
	for round(all, ask) {
	}
	if want := map[uint32]int{1: 1, 2: 1, 3: 1, 4: 1, 9: 1}; !maps.Equal(requests, want) {
		t.Errorf("requests by group: %v", requests)
	}
	for i, x := range all {
		if found := x.answer.Profile != nil && x.answer.Profile.User == x.user; found != (i%4 < 2) || x.answer.Unavailable != (i%4 == 2) {
			t.Fatalf("user %d: %+v", i, x.answer)
		}
	}
}

func TestLargeProfilesAreLeftForTheNextRequest(t *testing.T) {
	var list admin.ProfileList
	var users []string
	for i := range admin.MaxProfileLookups {
		users = append(users, fmt.Sprintf("%0128d", i))
		list.Profiles = append(list.Profiles, admin.Profile{User: users[i], Fields: map[string]string{"a": strings.Repeat("<", 2000)}})
	}
	list = fit(list, users)
	text, _ := json.Marshal(list)
	if n := len(list.Profiles); n == 0 || n+len(list.More) != len(users) || list.More[0] != users[n] || len(text) > query.MaxListBytes {
		t.Errorf("%d profiles and %d more in %d bytes", n, len(list.More), len(text))
	}
}
