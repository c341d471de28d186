package cli

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/gateway/adminsocket"
)

func TestLocalNodeIsDialedWhereItListens(t *testing.T) {
	const own, other = "10.0.0.1:7400", "10.0.0.2:7400"
	nodes := []directory.Node{{ID: "iad-1", Region: "iad", Addr: other}, {ID: "fra-1", Region: "fra", Addr: own}}
	for _, tt := range []struct {
		listen, region string
		want           []string
	}{
		{own, "", []string{own, other}},
		{"", "", []string{own, other}}, // an older node
		{"[::]:7400", "", []string{own, other}},
		{"[::]:7500", "", []string{"127.0.0.1:7500", own, other}},
		{"10.0.0.1:7500", "", []string{"10.0.0.1:7500", own, other}},
		{"10.0.0.1:7500", "iad", []string{other, "10.0.0.1:7500", own}},
	} {
		mesh := localContext("dir", adminsocket.Local{Node: "fra-1", Nodes: nodes, Listen: tt.listen})
		if got, err := mesh.AllAddrs(tt.region, 0); err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("listen %q, region %q: addresses = %q, %v; want %q", tt.listen, tt.region, got, err, tt.want)
		}
		if got := AddrsOf(mesh); !slices.Equal(got, []string{own, other}) {
			t.Errorf("listen %q: addresses for other machines = %q", tt.listen, got)
		}
	}
}
