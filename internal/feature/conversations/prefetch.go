package conversations

import (
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// leftovers are the entries of a distant inbox that needed a second request in its last list. The next
// list derives them while it reads the inbox, and uses the results of those that have not changed.
type leftovers struct {
	blocks  blockList
	entries [][]byte // results of item.input
}

// input encodes the entry from which an item is derived. It has no texts.
func (it *item) input() []byte {
	b, _ := wire.ConversationOf(&it.Entry.Conversation).MarshalVT() // it cannot fail
	return b
}

// readDerived is readItems followed by derive.
func (s *Service) readDerived(ctx context.Context, inbox room.ID, linearizable bool) (items []*item, page *wire.Page, err error) {
	var prefetch sync.WaitGroup
	defer prefetch.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	last, _ := s.leftovers.get(inbox)
	early, byInput := last.items(inbox)
	if len(early) > 0 {
		prefetch.Go(func() { s.derive(ctx, early) })
		s.leftovers.put(inbox, leftovers{}, 0)
	}
	if items, page = s.readDistant(ctx, inbox, linearizable); page == nil {
		items, page, err = s.readItems(ctx, inbox, linearizable)
		s.derive(ctx, items)
		return items, page, err
	}
	rest := slices.DeleteFunc(slices.Clone(items), func(it *item) bool { return it.found })
	if len(rest) > 0 && !slices.Equal(last.blocks.Authors, rest[0].inbox.blocks.Authors) {
		clear(byInput)
	}
	s.derive(ctx, slices.DeleteFunc(slices.Clone(rest), func(it *item) bool { return byInput[string(it.input())] != nil }))
	for _, it := range rest {
		if same := byInput[string(it.input())]; same != nil {
			prefetch.Wait()
			it.target, it.result, it.remote, it.cutOff = same.target, same.result, same.remote, same.cutOff
		}
	}
	s.saveLeftovers(inbox, rest)
	return items, page, nil
}

func (l leftovers) items(inbox room.ID) (items []*item, byInput map[string]*item) {
	view, byInput := &inboxView{id: inbox, blocks: l.blocks}, map[string]*item{}
	for _, b := range l.entries {
		c := new(wire.Conversation)
		_ = c.UnmarshalVT(b) // this node has encoded it
		it := newItem(view, &wire.Event{Detail: &wire.Detail{Conversation: c}})
		items, byInput[string(b)] = append(items, it), it
	}
	return items, byInput
}

func (s *Service) saveLeftovers(inbox room.ID, items []*item) {
	const elementBytes = 24 // the overhead of an entry, and at most that of a blocked user
	next, size := leftovers{}, 0
	for _, it := range items {
		if it.remote {
			b := it.input()
			next.blocks, next.entries, size = it.inbox.blocks, append(next.entries, b), size+len(b)+elementBytes
		}
	}
	if size > 0 {
		s.leftovers.put(inbox, next, size+elementBytes*len(next.blocks.Authors))
	}
}
