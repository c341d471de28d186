package e2e

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// cells returns what stands in the rows of a table.
func (p *tab) cells(table string) [][]string {
	p.t.Helper()
	rows, err := chromedp.Run(p.ctx, chromedp.Evaluate[[][]string](`[...document.querySelectorAll(`+quote(table+" tbody tr")+`)].map((r) => [r.dataset.what ?? '', ...[...r.cells].map((c) => c.innerText)])`))
	if err != nil {
		p.t.Fatal(err)
	}
	return rows
}

// An operator comes by the link that dev prints, and sees what the command line says: nodes, links, leaders,
// and the way of a message that somebody wrote. The page goes on when the node is killed that it came from,
// and says so when no node answers.
func TestMeshPage(t *testing.T) {
	t.Parallel()
	m := startMesh(t, "--wan", "--restart-after", "0")
	alice := m.open(t, "alice", 0, "lobby")
	alice.say("good morning")
	operator := browse(t, "operator", m.Links["operator"])
	operator.until("sees three nodes and their links", `() => document.querySelectorAll('#nodes tbody tr').length === 3 && document.querySelectorAll('#links tbody tr').length === 6 && document.querySelectorAll('.map .dot:not(.gone)').length === 3 && document.querySelectorAll('.map .link').length === 3`)
	var groups []struct{ Leader string }
	m.asks(t, &groups, "groups")
	for i, row := range operator.cells("#groups") {
		if i >= len(groups) || groups[i].Leader == "" || row[3] != groups[i].Leader {
			t.Errorf("group %v of %v", row, groups)
		}
	}
	operator.until("sees that readers wait less than the ack", `() => {
		const rows = [...document.querySelectorAll('#waits tbody tr')]
		const ms = (row, column) => parseInt(row.cells[column].innerText)
		return rows.length === 3 && rows.some((row) => ms(row, 1) === 3 && ms(row, 2) > 80)
	}`)
	operator.until("chooses a message", `() => {
		const message = [...document.querySelectorAll('.traced')].find((b) => b.innerText.includes('lobby') && b.innerText.includes('#1'))
		message?.click()
		return !!message
	}`)
	operator.until("sees its way", `() => document.querySelectorAll('.way tbody tr').length >= 6 && document.querySelectorAll('.map .leg').length > 0`)
	operator.hasWay(m)
	operator.shoot("mesh-desktop.png", 1440, 1200)
	operator.shoot("mesh-phone.png", 390, 1600)
	m.signal(t, m.Nodes[0].PID, syscall.SIGKILL)
	operator.until("sees who is gone", `() => document.querySelectorAll('.map .dot.gone').length === 1 && document.querySelector('#nodes .bad').parentElement.innerText.includes('fra-1')`)
	operator.until("sees new leaders", `() => [...document.querySelectorAll('#groups tbody tr')].every((r) => /iad-1|sin-1/.test(r.cells[2].innerText))`)
	m.signal(t, m.Nodes[1].PID, syscall.SIGKILL)
	m.signal(t, m.Nodes[2].PID, syscall.SIGKILL)
	operator.until("is told that nothing is known", `() => document.querySelectorAll('.map .dot.gone').length === 3 && document.querySelectorAll('#nodes .bad').length === 3`)
	operator.until("sees no times", `() => !/\d ms/.test(document.querySelector('#waits tbody').innerText)`)
}

// hasWay holds the way on the page to that of the command line. The last hops may come to one of them later.
func (p *tab) hasWay(m *mesh) {
	p.t.Helper()
	id, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`document.querySelector('.way code').innerText.split(' ').pop()`))
	if err != nil {
		p.t.Fatal(err)
	}
	var shown, want [][]string
	for end := time.Now().Add(within); time.Now().Before(end); {
		var trace struct {
			Hops []struct {
				What, Node string
				Arrived    int64 `json:"arrived_us"`
				Left       int64 `json:"left_us"`
			}
		}
		m.asks(p.t, &trace, "trace", "--id", id)
		shown, want = p.cells(".way"), nil
		for i := range shown {
			shown[i] = slices.Delete(shown[i], 3, 4) // in words
		}
		for _, h := range trace.Hops {
			want = append(want, []string{h.What, ms(h.Arrived - trace.Hops[0].Arrived), h.Node, ms(h.Left - h.Arrived)})
		}
		if fmt.Sprint(shown) == fmt.Sprint(want) {
			return
		}
	}
	p.t.Errorf("the page shows the way\n%v\nand the command line\n%v", shown, want)
}

func ms(us int64) string { return fmt.Sprintf("%.1f", float64(us)/1000) }

// Who has no token of an operator sees nothing of the mesh.
func TestMeshPageIsForOperators(t *testing.T) {
	t.Parallel()
	m := startMesh(t)
	page, _, _ := strings.Cut(m.Links["operator"], "#")
	stranger := browse(t, "a stranger", page)
	stranger.sees("open the operator link")
	_, token, _ := strings.Cut(m.Links["alice"], "#")
	alice := browse(t, "alice", page+"#"+token)
	alice.sees("requires an operator token")
	for _, p := range []*tab{stranger, alice} {
		p.until("sees no more", `() => !document.querySelector('.map, table') && !/fra|iad|sin/.test(document.body.innerText)`)
	}
}
