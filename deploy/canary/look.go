package main

import (
	"fmt"
	"slices"
	"strings"
)

// look is what is known of a mesh since one of its regions has another release.
type look struct {
	Nodes      int         `json:"nodes"`   // of the region that answer, or did two minutes ago
	Crashes    float64     `json:"crashes"` // of them
	Sends      float64     `json:"sends"`   // of their clients, with those that were refused and should not have been
	Objectives []objective `json:"objectives"`
}

// objective is how many times as fast as it may an objective loses what it has to lose: in the region,
// and in all others. These count too: a node orders the messages of people everywhere.
type objective struct {
	Name   string  `json:"name"`
	Region float64 `json:"region"`
	Others float64 `json:"others"`
}

func (l *look) String() string {
	said := []string{fmt.Sprintf("%d nodes, %.0f sends", l.Nodes, l.Sends)}
	for _, o := range l.Objectives {
		said = append(said, fmt.Sprintf("%s %.2f (others %.2f)", o.Name, o.Region, o.Others))
	}
	return strings.Join(said, ", ")
}

// fast is the burn at which nobody waits for the end of the window; StarlingObjectiveLost wakes people by it.
const fast = 14.4

// judge returns whether enough is known, and what is wrong or missing.
func (l *look) judge(nodes int, sends float64, over bool) (enough bool, err error) {
	switch {
	case l.Nodes < nodes:
		return true, fmt.Errorf("only %d nodes are up; %d were up before the deployment", l.Nodes, nodes)
	case l.Crashes > 0:
		return true, fmt.Errorf("nodes crashed %.0f times", l.Crashes)
	case l.lost(fast, "sessions") != nil: // however few sends there are: who is not let in sends nothing
		return true, l.lost(fast, "sessions")
	case l.Sends < sends:
		return false, fmt.Errorf("only %.0f messages were sent; --sends requires %.0f", l.Sends, sends)
	case !over:
		err = l.lost(fast)
		return err != nil, err
	}
	return true, l.lost(1)
}

// lost returns which objective burns faster than it may, of those named, or of all.
func (l *look) lost(burn float64, names ...string) error {
	for _, o := range l.Objectives {
		if max(o.Region, o.Others) > burn && (len(names) == 0 || slices.Contains(names, o.Name)) {
			return fmt.Errorf("the %s SLO is violated: the burn rate is %.1f in the canary region and %.1f in other regions", o.Name, o.Region, o.Others)
		}
	}
	return nil
}
