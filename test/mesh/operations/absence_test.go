package operations_test

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/feature/search/searchtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// proposeChat sends 300 recorded messages a second to 300 rooms of group 1, and returns the size of
// their commands. The log is larger by the headers of its entries.
func proposeChat(w *simcluster.World, leader string, seconds uint64) (bytes int) {
	const rate, rooms = 300, 300
	records := searchtest.Records(w.T, cmp.Or(os.Getenv("STARLING_CHAT"), "../../../room/testdata/ubuntu.jsonl"))
	records = slices.DeleteFunc(records, func(r searchtest.Record) bool { return r.Kind != "message" || r.Text == "" })
	node := w.Nodes[leader].Node
	var pending sync.WaitGroup
	defer pending.Wait()
	for i := range rate * int(seconds) {
		r := records[i%len(records)]
		c := room.Command{
			ID: room.ID{App: "demo", Room: fmt.Sprint("room", i%rooms)}, User: r.From, ClientMsgID: rand.Text(),
			Kind: room.Message, Content: r.Text, Access: room.Open, Placement: node.Directory().Placement(),
		}
		command := c.Append(nil)
		bytes += len(command)
		pending.Add(1)
		node.Parts.Replicas.Host().Propose(1, command, func(result any, err error) {
			defer pending.Done()
			if err != nil || result.(room.Result).Refusal != nil {
				w.T.Errorf("message %d: %v, %v", i, result, err)
			}
		})
		time.Sleep(time.Second / rate)
	}
	return bytes
}

// receivedBytes adds up what a node has received from other nodes since its start.
func receivedBytes(w *simcluster.World, node string) (bytes float64) {
	page := simcluster.Scrape(w.Nodes[node].Node)
	for line := range strings.Lines(page) {
		series, _, _ := strings.Cut(line, " ")
		if strings.HasPrefix(series, "starling_link_bytes_total{") && strings.Contains(series, `"received"`) {
			bytes += simcluster.Value(w.T, page, series)
		}
	}
	return bytes
}

func appliedInGroup(w *simcluster.World, node string, group uint32) uint64 {
	for _, status := range w.Nodes[node].Node.Parts.Replicas.Host().Status() {
		if status.ID == group {
			return status.Applied
		}
	}
	return 0
}

// With STARLING_LONG the node is away for ten minutes, which is many times the usual length of the log.
func TestReturningNodeFetchesWhatItMissed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 3)
		defer w.StopAll()
		w.StartAll()
		leader := w.Until("three voters", time.Minute, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 }).Leader
		away := slices.DeleteFunc(w.Running(), func(id string) bool { return id == leader })[1]
		w.Stop(away)
		const minSeconds = 6 // also with the race detector: the traffic of a start would distort a shorter absence
		missed := proposeChat(w, leader, max(minSeconds, simcluster.Rounds(minSeconds, 600)))
		last := appliedInGroup(w, leader, 1)
		w.Start(away)
		w.Until("the node has caught up", 5*time.Minute, func(starling.GroupPlan) bool { return appliedInGroup(w, away, 1) >= last })
		fetched := receivedBytes(w, away)
		t.Logf("fetched %.0f bytes for %d bytes of commands in %d entries: %.2f", fetched, missed, last, fetched/float64(missed))
		if fetched == 0 || fetched > 1.5*float64(missed) {
			t.Error("the ratio must be above 0, and at most 1.5")
		}
		copied := `starling_link_bytes_total{class="bulk",direction="received",peer="` + leader + `"}`
		if bytes := simcluster.Value(t, simcluster.Scrape(w.Nodes[away].Node), copied); bytes > fetched/10 {
			t.Errorf("%.0f bytes came as a snapshot", bytes)
		}
	})
}
