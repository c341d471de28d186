package relay

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/starling-im/starling/wire"
)

func packer(dictionaries []uint32) *wire.Packer {
	p := new(wire.Packer)
	p.Agree(dictionaries)
	return p
}

// Events for a node are compressed, with a dictionary only if the node has named it. Older nodes
// name none.
func TestEventsToNodesAreCompressed(t *testing.T) {
	for _, test := range []struct {
		name   string
		say    *wire.Compression
		peer   Peer
		frames func(follow uint64, events [][]byte) []byte
	}{
		{"knows it", &wire.Compression{Dictionaries: wire.Dictionaries()}, Peer{Node: "n"}, func(follow uint64, events [][]byte) []byte {
			return packer(wire.Dictionaries()).AppendRun(nil, follow, wire.Run(events))
		}},
		{"knows another", &wire.Compression{Dictionaries: []uint32{40000}}, Peer{Node: "n"}, func(follow uint64, events [][]byte) []byte {
			return packer(nil).AppendRun(nil, follow, wire.Run(events))
		}},
		{"of the release before", nil, Peer{Node: "n"}, func(follow uint64, events [][]byte) []byte {
			return packer(nil).AppendRun(nil, follow, wire.Run(events))
		}},
		{"client", nil, Peer{App: "demo", User: "u"}, func(follow uint64, events [][]byte) []byte {
			return wire.AppendRun(nil, follow, wire.Run(events))
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, hub := newStore()
			defer hub.Close()
			for range 5 {
				s.apply(theRoom, 100)
			}
			p := start(t, SessionConfig{Peer: test.peer, Packer: packer(nil), Hub: hub, Backend: new(backend)})
			if test.say != nil {
				p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Compression{Compression: test.say}})
				if a := p.recv(); a.Id != 1 || !slices.Equal(a.GetCompression().GetDictionaries(), wire.Dictionaries()) {
					t.Errorf("answered with %v", a)
				}
			}
			f := follow(2, 0)
			f.GetFollow().App = "demo"
			p.send(f)
			if a := p.recv().GetFollowed(); a == nil {
				t.Fatal("no Followed frame")
			}
			want := test.frames(2, s.events)
			got := make([]byte, len(want))
			if _, err := io.ReadFull(p.r.Rest(), got); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("the events came as\n%x, want\n%x", got, want)
			}
		})
	}
}

func TestClientsCannotNegotiateCompression(t *testing.T) {
	_, hub := newStore()
	defer hub.Close()
	p := start(t, SessionConfig{Peer: Peer{App: "demo", User: "u"}, Hub: hub, Backend: new(backend)})
	p.send(&wire.Frame{Id: 1, Body: &wire.Frame_Compression{Compression: &wire.Compression{}}})
	if e := p.recv().GetError(); e.GetCode() != wire.CodeForbidden {
		t.Errorf("answered with %v", e)
	}
}
