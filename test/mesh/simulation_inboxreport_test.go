package mesh_test

import (
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// A seed does not fix the scheduling of goroutines, so the report of a wrong conversation list must
// be enough to count its entries again.

// maxReportedEvents limits the events of one group in a report.
const maxReportedEvents = 300

// describePositions formats the seqs from which the group entries of a list were computed.
func (l *life) describePositions(list []client.Conversation) string {
	var lines []string
	for _, c := range list {
		if slices.Contains(l.plan.groups, c.Room) {
			lines = append(lines, fmt.Sprintf("%s: head %d, read %d, kept %v, stale %v", c.Room, c.Head, c.Read, c.Kept, c.Stale))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n    ")
}

// describeTally formats the model of a group: its members' positions and its newest events. Times
// are those of the plan.
func (l *life) describeTally(at simcluster.Place, t *tally) string {
	lines := []string{fmt.Sprintf("%s of %s was exported at %.3fs with head %d; expired up to %d, held %v, deleted %v",
		at.Room, at.App, t.exportedAt.Seconds(), t.exportedHead, t.cut, t.held, l.isGone(at))}
	for _, p := range l.people {
		if joined, in := t.in[p.name]; in {
			p.mu.Lock()
			lines = append(lines, fmt.Sprintf("%s joined at %d, read %d", p.name, joined, p.reads[at]))
			p.mu.Unlock()
		}
	}
	for _, e := range t.events[max(0, len(t.events)-maxReportedEvents):] {
		line := fmt.Sprintf("%d at %.3fs: %v by %s, count %d, %.20q", e.Seq, e.Time.Sub(l.began).Seconds(), e.Kind, e.User, e.Seq-e.Uncounted, e.Content)
		if d := e.Detail; d != nil {
			line += fmt.Sprintf(", target %d, upto %d, subject %q, key %q, mentions %v", d.Target, d.Upto, d.Subject, d.Key, d.Mentions)
		}
		if e.Seq > t.exportedHead {
			line = "after the export: " + line
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n    ")
}
