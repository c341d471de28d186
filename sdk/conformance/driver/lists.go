package main

import (
	"context"
	"fmt"

	"github.com/starling-im/starling/wire"
)

// populate makes s.Count further users join the room, without the SDK.
func (p *player) populate(ctx context.Context, s step) (any, error) {
	for i := range s.Count {
		join := &wire.Publish{Room: p.room(s), ClientMsgId: "join", Kind: wire.Kind_KIND_JOIN}
		if _, err := p.cluster.ask(ctx, fmt.Sprint("member", i, p.suffix), &wire.Frame{Body: &wire.Frame_Publish{Publish: join}}); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// storedLists makes the user's nodes answer as if they had no derived conversation lists.
func (p *player) storedLists(_ context.Context, s step) (any, error) {
	u, err := p.user(s.As)
	if err == nil {
		u.proxy.storedLists.Store(s.fields["undo"] != true)
	}
	return nil, err
}

// removeListFields clears the fields that a node below feature level 4 ignores.
func removeListFields(f *wire.Frame) {
	if follow := f.GetFollow(); follow != nil {
		follow.List = nil
	}
	if history := f.GetHistory(); history != nil {
		history.Derived = false
	}
}
