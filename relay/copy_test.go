package relay

import (
	"testing"

	"github.com/starling-im/starling/wire"
)

// Only operators and nodes may export and import rooms.
func TestOnlyOperatorsCopyRooms(t *testing.T) {
	_, hub := newStore()
	defer hub.Close()
	for peer, may := range map[Peer]bool{{App: "demo", User: "u", ActAs: true}: false, {App: "demo", Operator: true}: true, {Node: "fra-1"}: true} {
		p := start(t, SessionConfig{Peer: peer, Hub: hub, Backend: new(backend)})
		for _, f := range []*wire.Frame{{Id: 7, Body: &wire.Frame_Copy{Copy: &wire.Copy{Group: 1}}}, {Id: 7, Body: &wire.Frame_Parts{Parts: &wire.Parts{}}}} {
			p.send(f)
			answer := p.recv()
			if refused := answer.GetError().GetCode() == wire.CodeForbidden; refused == may || may && answer.GetParts() == nil {
				t.Errorf("%+v asks for %T and gets %v", peer, f.Body, answer)
			}
		}
	}
}
