package importer

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// parseExtras reads the metadata, the attachments and the source of a forward from a line's detail.
func (e *event) parseExtras(f jsonl.Fields, zone *time.Location) {
	if value := f.Take("metadata"); value != nil {
		var compact bytes.Buffer // white space would count toward the limit
		if value[0] != '{' || json.Compact(&compact, value) != nil {
			f.Fail("metadata", value, "must be an object")
		}
		e.Detail.Metadata = compact.Bytes()
	}
	if value := f.Take("attachments"); value != nil && json.Unmarshal(value, &e.Detail.Attachments) != nil {
		f.Fail("attachments", value, "must be an array of objects with file_id, name, size and mime")
	}
	if !f.Has("forward") {
		f.Take("forward")
		return
	}
	source := f.Nested("forward")
	forward := &client.Forward{User: source.ID("user")}
	if millis := source.Time("ts_ms", jsonl.TimeFormat{Zone: zone, Millis: true}); millis > 0 {
		forward.Time = time.UnixMilli(millis)
	}
	// An import can renumber the source's room, so the seq could point to another message.
	source.Take("room")
	source.Take("seq")
	if forward.User == "" {
		source.Fail("user", []byte("missing"), "must be the original author")
	} else if room.OfMesh(forward.User) { // as for the sender
		forward.User = directory.SystemApp
	}
	e.Detail.Forward, e.unknownKeys = forward, source.Unused()
}
