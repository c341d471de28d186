package main

import (
	"io"
	"path/filepath"
	"testing"
	"time"
)

// TestSDKClients runs both workloads with two full rooms and a partial one.
func TestSDKClients(t *testing.T) {
	edgeNode, err := buildEdgeNode(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	sdk, err := buildProgram(t.Context(), t.TempDir(), "test/sdkclients", "--sdk")
	if err != nil {
		t.Fatal(err)
	}
	const clients = 2*sdkRoomSize + 5
	for _, c := range []struct{ system, kind string }{
		{starlingQUICName, kindSessions}, {starlingWSName, kindRestart}, {centrifugeName, kindRestart},
	} {
		t.Run(c.system, func(t *testing.T) {
			t.Parallel()
			m := &machine{dir: t.TempDir(), edgeNode: edgeNode, sdkClients: sdk, log: io.Discard}
			w := relayWork{Kind: c.kind, Clients: clients, Seconds: 0.1}
			w.sdkWork = sdkWork{Limit: time.Minute, Addresses: clients, NoHeap: true, Profiles: t.TempDir()}
			rows, err := m.relayTurn(t.Context(), "0", c.system, w)
			if err != nil {
				t.Fatal(err)
			}
			r := rows[0]
			if *r.Reached != clients {
				t.Errorf("not all clients were reached: %v", r)
			}
			if c.kind == kindRestart && (r.BackS == nil || *r.Dials < clients) {
				t.Errorf("not all clients have dialed and come back: %v", r)
			}
			profiles, _ := filepath.Glob(filepath.Join(w.Profiles, "*.pprof"))
			if c.system != centrifugeName && len(profiles) < 2 {
				t.Errorf("got the profiles %v, want one of the CPU and one of the heap", profiles)
			}
		})
	}
}

func TestClientsCountOncePerEvent(t *testing.T) {
	c := &sdkClients{clients: 2}
	c.reset()
	c.record(eventReceived, 1)
	c.reset()
	for _, event := range []string{eventDialed, eventDialed, eventReceived, eventReceived} {
		c.record(event, 0)
	}
	if got := c.count(eventReceived); got != 1 || c.dials != 2 {
		t.Errorf("%d clients received after %d dials, want 1 after 2", got, c.dials)
	}
}
