package placement

import (
	"testing"
	"time"

	"github.com/starling-im/starling/geo"
)

func TestOrderForAvoidance(t *testing.T) {
	all := []string{"a", "b", "c"}
	rtts := map[string]time.Duration{"b": 10 * time.Millisecond, "c": 90 * time.Millisecond}
	for name, c := range map[string]struct {
		now          geo.Config
		unresponsive []string
		delay        time.Duration
		want         string
	}{
		"it hands over":             {geo.Config{Leader: "a", Voters: all, CaughtUp: all}, nil, time.Second, "b"},
		"it does not get it back":   {geo.Config{Leader: "c", Voters: all, CaughtUp: all}, nil, 0, "c"},
		"not to a lagging voter":    {geo.Config{Leader: "a", Voters: all, CaughtUp: []string{"a", "c"}}, nil, time.Second, "c"},
		"not to a distant voter":    {geo.Config{Leader: "a", Voters: all, CaughtUp: []string{"a", "c"}}, nil, 50 * time.Millisecond, "a"},
		"not while a voter is down": {geo.Config{Leader: "a", Voters: all, CaughtUp: all}, []string{"c"}, time.Second, "a"},
		"not while voters change":   {geo.Config{Leader: "a", Voters: []string{"a", "b", "d"}, CaughtUp: all}, nil, time.Second, "a"},
	} {
		got := orderForAvoidance("a", c.delay, all, c.now, c.unresponsive, func(node string) time.Duration { return rtts[node] })
		if got[0] != c.want || !sameNodes(got, all) {
			t.Errorf("%s: the order is %v, want %s first", name, got, c.want)
		}
	}
}
