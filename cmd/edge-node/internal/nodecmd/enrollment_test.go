package nodecmd

import (
	"testing"
	"time"

	"github.com/starling-im/starling"
)

func TestWhatANodeSaysOfItself(t *testing.T) {
	until := time.Date(2026, 12, 28, 1, 2, 3, 0, time.Local)
	well := starling.NodeHere{CertificateUntil: until.UnixMilli(), Out: starling.DrainInfo{Node: "n", Stage: starling.StageServing}}
	goes, doubts := well, well
	goes.Out.Stage, goes.Out.Clients = starling.StageClients, 3
	doubts.Doubts = []starling.DoubtInfo{{Group: 2, Why: "disk is old or was empty"}, {Group: 3, Why: "lost its newest records", Last: 7, Tip: 9}}
	const cert = "cert     valid until 2026-12-28 01:02:03\n"
	for _, c := range []struct {
		here    *starling.NodeHere
		revoked bool
		want    string
	}{
		{nil, false, "online   no\n"},
		{nil, true, ""},
		{&well, false, cert},
		{&goes, false, cert + "drain    3 clients are moving to other nodes\n"},
		{&doubts, false, cert + "suspect  group 2: disk is old or was empty: replica cannot vote, waiting for other replicas to report the group's log position\n" +
			"suspect  group 3: lost its newest records: replica cannot vote, log is at index 7 of 9\n"},
	} {
		if got := selfReportText(c.here, c.revoked); got != c.want {
			t.Errorf("%+v: %q, want %q", c.here, got, c.want)
		}
	}
}
