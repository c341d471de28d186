package importer

import (
	"unique"

	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/room"
)

// modelOf returns a model that continues a stored room. It has only what an import's events depend on.
func modelOf(r *stored.Room, direct bool) model {
	if r.Head == 0 {
		return model{}
	}
	m := model{state: room.State{Head: r.Head, TS: r.Time / 1000, Access: room.Members}, events: make([]summary, r.Head)}
	if direct {
		m.state.Access = room.Direct
	}
	m.state.Pins = uint8(len(r.Pins))
	for user, p := range r.People {
		set(&m.members, user, room.Standing{Role: room.Role(p.Role)})
	}
	for key, s := range r.Settings {
		if s.Value != "" {
			set(&m.settings, key, true)
			m.state.Settings++
		}
	}
	for _, messages := range r.Messages {
		for _, message := range messages {
			for _, p := range message.Parts {
				m.events[p.Seq-1] = summary{user: unique.Make(message.User), kind: room.Message, inThread: p.Thread != 0, recalled: p.Gone}
			}
		}
	}
	return m
}

func (m *model) isLive(seq uint64) bool {
	e := m.events[seq-1]
	return e.kind != 0 && !e.recalled
}

// focus loads the reactions and the pin of a message. An export changes one message at a time.
func (m *model) focus(p *stored.Part, pinned bool) {
	for _, r := range p.Reactions {
		if !r.Undone {
			m.amend(room.Command{Kind: room.React, User: r.User, Detail: &room.Detail{Target: p.Seq, Key: r.Key}})
		}
	}
	if pinned {
		m.amend(room.Command{Kind: room.Pin, Detail: &room.Detail{Target: p.Seq}})
	}
}

func (m *model) unfocus() { m.folds, m.reactions = nil, nil }
