package router

import (
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Records returns one record of a user's inbox, or the whole collection if name is empty. The
// events are decrypted and sorted by name.
func (rt *Router) Records(ctx context.Context, app, user, collection, name string, linearizable bool) ([]room.Event, error) {
	records, _, err := rt.RecordsWithPage(ctx, app, user, collection, name, linearizable)
	return records, err
}

// RecordsWithPage is like Records, but also returns the last page that it read, if any.
func (rt *Router) RecordsWithPage(ctx context.Context, app, user, collection, name string, linearizable bool) (records []room.Event, _ *wire.Page, _ error) {
	if !rt.cfg.Cluster.Supports(directory.LevelConsumers) { // an older node would answer with the inbox's history
		return nil, nil, nil
	}
	selection := &wire.Records{Collection: collection, Name: name}
	for {
		page, err := rt.Read(ctx, room.ID{App: app, Room: room.InboxID(user)}, &wire.History{Records: selection, Linearizable: linearizable}, wire.PageBytes)
		if err != nil {
			return nil, nil, err
		}
		for _, e := range page.Events {
			records = append(records, e.Room())
			selection.After = e.Detail.GetSubject()
		}
		if !page.HasMore {
			return records, page, nil
		}
	}
}

// readSelection fills a page with the threads or the records of an inbox that h selects.
func readSelection(page *wire.Page, r consensus.Reader, decode replica.Decoder, inbox room.ID, h *wire.History, limit, maxBytes int) {
	if h.Threads != nil {
		page.Threads = readThreads(r, inbox, h)
	} else {
		readRecords(page, r, decode, inbox, h.Records, limit, maxBytes)
	}
}

// readRecords fills a page with the selected records.
func readRecords(page *wire.Page, r consensus.Reader, decode replica.Decoder, inbox room.ID, selection *wire.Records, limit, maxBytes int) {
	var records []room.Event
	if selection.Name == "" {
		records = room.Records(r, decode, inbox, selection.Collection, selection.After, limit)
		page.HasMore = len(records) == limit
	} else if e, ok := room.RecordOf(r, decode, inbox, selection.Collection, selection.Name); ok {
		records = []room.Event{e}
	}
	for _, e := range records {
		page.Events = append(page.Events, wire.SaidOf(&room.Said{Event: e}))
	}
	FitPage(page, false, maxBytes)
}
