//go:build e2e

package main

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/testseed"
	"github.com/starling-im/starling/wire"
)

// A node may open few files, and more clients come over WebSocket than that. Those who find
// no place are told so. The others go on, and so does the node, which needs files for what
// it stores; when some have gone others come in.
func TestFault22OutOfFiles(t *testing.T) {
	t.Parallel()
	files, offered, stored := 192, 240, 200
	if os.Getenv("STARLING_LONG") != "" {
		files, offered, stored = 512, 700, 2500
	}
	data := t.TempDir()
	j := judgeMesh(t, machines{nodes: 3, before: func(string) string { return fmt.Sprint("ulimit -n ", files) }}.run(t, data), data, testseed.Get(t))
	j.enter("lobby")
	j.talk()
	j.flows(time.Now())
	config := func(i int) rawConfig { return rawConfig{node: j.Nodes[0].QUIC, user: fmt.Sprint("crowd-", i)} }
	for range stored { // what is stored needs files too
		j.clients[0].Send(t.Context(), client.Message{Room: "archive", Content: string(make([]byte, 30<<10))}, func(_ client.Ack, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	in, refused := j.offer(offered, config)
	t.Logf("%d of %d came in, the others: %v", len(in), offered, refused)
	if len(in) < files/4 || refused[wire.CodeTooMany] == 0 || len(in)+refused[wire.CodeTooMany] != offered {
		t.Errorf("%d came in, the others were refused with %v", len(in), refused)
	}
	for _, door := range doors { // packets need no file for each client
		r, err := j.rawClient(rawConfig{node: j.Nodes[0].QUIC, user: "late", door: door})
		if byPackets := door == overQUIC || door == overWebTransport; byPackets != (err == nil) || err != nil && wire.Code(err) != wire.CodeTooMany {
			t.Errorf("over %s: %v", door, err)
		}
		if err == nil {
			defer r.close()
		}
	}
	j.flows(time.Now())
	for _, r := range in[:len(in)/2] {
		r.close()
	}
	waitFor(t, "place for others", func() bool {
		r, err := j.rawClient(config(offered))
		if err == nil {
			r.close()
		}
		return err == nil
	})
	j.judge()
}

// offer lets n clients come, a few at a time, and returns those who were let in and how many
// others were refused, by the code: "" = without one.
func (j *judged) offer(n int, config func(i int) rawConfig) (in []*raw, refused map[string]int) {
	type end struct {
		r   *raw
		err error
	}
	refused = map[string]int{}
	ends, places := make(chan end), make(chan struct{}, 16)
	for i := range n {
		go func() {
			places <- struct{}{}
			defer func() { <-places }()
			r, err := j.rawClient(config(i))
			ends <- end{r, err}
		}()
	}
	for range n {
		e := <-ends
		if e.err == nil {
			in = append(in, e.r)
			j.t.Cleanup(e.r.close)
			continue
		}
		var said *wire.Error
		if !errors.As(e.err, &said) {
			j.t.Logf("without a word: %v", e.err)
			said = new(wire.Error)
		}
		refused[said.Code]++
	}
	return in, refused
}
