package trace

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
)

const start = 1_800_000_000_000_000 // Unix µs

func hop(node, what string, arrived, left int64) admin.TraceHop {
	return admin.TraceHop{Node: node, Region: node[:3], What: what, Message: "m", Seq: 7, Arrived: start + arrived, Left: start + left}
}

func (m *Message) with(h admin.TraceHop, edit func(*admin.TraceHop)) {
	if edit != nil {
		edit(&h)
	}
	m.Hops = append(m.Hops, h)
}

// far is a message from Singapore to a room of Frankfurt, which Washington holds too,
// and a second node of Singapore follows. Washington's clock is a second ahead. It was
// sent twice: the first time the leader did not take it.
func far() *Message {
	m := &Message{Trace: "0af7651916cd43dd8448eb211c80319c", Room: "lobby", ID: "m", Seq: 7, User: "trace", Sent: start, Acked: start + 180_600}
	m.Clients = []Client{{"fra-1", "fra", start + 101_000}, {"iad-1", "iad", start + 142_000}, {"sin-2", "sin", start + 183_000}, {"sin-9", "sin", 0}}
	m.Clocks = []Clock{{"fra-1", 0.2, 0.5}, {"iad-1", 1000, 2}, {"sin-1", 0, 1}}
	to := func(node, user string) func(*admin.TraceHop) {
		return func(h *admin.TraceHop) { h.To, h.User = node, user }
	}
	m.with(hop("sin-1", admin.HopEdge, 100, 200), to("iad-1", "trace"))
	m.with(hop("iad-1", admin.HopPropose, 1_001_000, -start), nil)
	m.with(hop("sin-1", admin.HopEdge, 400, 500), to("fra-1", "trace"))
	m.with(hop("fra-1", admin.HopPropose, 80_500, 81_000), func(h *admin.TraceHop) { h.Queued = 500 })
	m.with(hop("fra-1", admin.HopApply, 100_000, 100_100), nil)
	m.with(hop("fra-1", admin.HopWrite, 100_100, 100_600), func(h *admin.TraceHop) { h.To, h.Queued = "sin-2", 200 })
	m.with(hop("fra-1", admin.HopWrite, 100_100, 101_500), to("", "trace"))
	m.with(hop("fra-1", admin.HopWrite, 100_100, 102_500), to("", "bob"))
	m.with(hop("iad-1", admin.HopApply, 1_141_000, 1_141_100), nil)
	m.with(hop("sin-2", admin.HopRelay, 181_000, 181_000), func(h *admin.TraceHop) { h.From = "fra-1" })
	m.with(hop("sin-1", admin.HopAck, 180_000, 180_000), nil)
	m.with(hop("sin-1", admin.HopApply, 1, 1), func(h *admin.TraceHop) { h.Message = "another" })
	return m
}

const drawn = `lobby, seq 7: delivered to 3 of 4 clients in 183.0 ms (trace 0af7651916cd43dd8448eb211c80319c)

   TOOK MS      AT MS
     0.400      0.400  from the sender to sin-1 in sin
     0.100      0.500  sin-1 receives the message and finds the leader
    80.000     80.500  sin-1 → fra-1 in fra
     0.500     81.000  fra-1 (leader) queues the message
    19.000    100.000  a quorum writes the message to disk
    41.000    141.000  ├─ fra-1 → iad-1 in iad, by Raft
     0.100    141.100  │  iad-1 applies the message
     0.900    142.000  │  to the client at iad-1 in iad
     0.100    100.100  └─ fra-1 applies the message
                          (also written to another client)
     0.900    101.000     ├─ fra-1 writes the message to the client
     0.000    101.000     │  to the client at fra-1 in fra
    79.900    180.000     ├─ ack: fra-1 → sin-1 in sin
     0.600    180.600     │  ack: to the sender
     0.500    100.600     └─ fra-1 writes the message to sin-2, after 0.200 ms in the queue
    80.400    181.000        fra-1 → sin-2 in sin
     2.000    183.000        to the client at sin-2 in sin

The clock of iad-1 is 1000.0 ms ahead of this machine (±2.0 ms). Its times are corrected for this offset.
The clock offset of sin-2 is unknown, so the times of hops to and from there may be wrong.
`

func TestDraw(t *testing.T) {
	var b strings.Builder
	if err := far().Draw(&b); err != nil || b.String() != drawn {
		t.Errorf("%v\n%s", err, b.String())
	}
}

// A replica that also subscribes upstream delivers the copy that arrives first.
func TestWritesFollowTheFirstArrival(t *testing.T) {
	from := func(node string) func(*admin.TraceHop) { return func(h *admin.TraceHop) { h.From = node } }
	for name, change := range map[string]func(m *Message){
		"relay after Raft": func(m *Message) {
			m.with(hop("iad-1", admin.HopRelay, 1_150_000, 1_150_000), from("fra-1"))
		},
		"relay before Raft": func(m *Message) {
			m.with(hop("sin-9", admin.HopApply, 190_000, 190_100), nil)
			m.with(hop("sin-3", admin.HopApply, 181_000, 181_100), nil)
			m.with(hop("sin-9", admin.HopRelay, 182_000, 182_000), from("sin-3"))
			m.Clients[3].Got = start + 183_000
		},
		"relay to the leader": func(m *Message) {
			m.with(hop("fra-2", admin.HopApply, 99_000, 99_100), nil)
			m.with(hop("fra-1", admin.HopRelay, 99_500, 99_500), from("fra-2"))
			m.Clients[0].Got = start + 99_900
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := far()
			change(m)
			checkSums(t, m)
			for steps := []*Step{m.Tree()}; len(steps) > 0; steps = append(steps[1:], steps[0].Then...) {
				if s := steps[0]; s.Took < 0 {
					t.Errorf("%v takes %.3f ms", s, s.Took)
				}
			}
		})
	}
}

// Whatever hops are missing, the steps to a client sum to the time that it took.
func TestStepsAddUp(t *testing.T) {
	for missing := range far().Hops {
		m := far()
		m.Hops = append(m.Hops[:missing:missing], m.Hops[missing+1:]...)
		checkSums(t, m)
	}
	m := far()
	m.Hops = nil
	checkSums(t, m)
}

func checkSums(t *testing.T, m *Message) {
	t.Helper()
	sums := map[string]float64{}
	var walk func(s *Step, sum float64)
	walk = func(s *Step, sum float64) {
		sum += s.Took
		if s.What == Way && s.To == "" {
			sums[s.From] = sum
		}
		for _, next := range s.Then {
			walk(next, sum)
		}
	}
	walk(m.Tree(), 0)
	for _, c := range m.Clients {
		want := ms(c.Got - m.Sent)
		if got := sums[c.Node]; c.Got != 0 && max(got-want, want-got) > 0.001 {
			t.Errorf("the steps to %s sum to %.3f ms, it took %.3f", c.Node, got, want)
		}
	}
}

func TestExport(t *testing.T) {
	for addr, want := range map[string]string{
		"http://otel:4318": "http://otel:4318/v1/traces", "https://otel/": "https://otel/v1/traces", "http://otel/own/way": "http://otel/own/way",
		"otel:4318": "", "ftp://otel": "", "http://": "",
	} {
		if got, err := OTLPAddr(addr); got != want || (err == nil) != (want != "") {
			t.Errorf("OTLPAddr(%q) = %q, %v", addr, got, err)
		}
	}
	refuses := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "no room", http.StatusInsufficientStorage)
	}))
	defer refuses.Close()
	if err := far().Export(t.Context(), refuses.URL); err == nil || !strings.Contains(err.Error(), "507 Insufficient Storage no room") {
		t.Errorf("a collector that refuses: %v", err)
	}
	refuses.Close()
	if err := far().Export(t.Context(), refuses.URL); err == nil {
		t.Error("a collector that is not there takes the trace")
	}
}
