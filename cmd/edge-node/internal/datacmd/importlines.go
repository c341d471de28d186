package datacmd

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/replay"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// pastLine is a line of a file to be imported: an exportedEvent, or a replay.Record.
type pastLine struct {
	cli.ExportedEvent
	T    int64  `json:"t"`
	From string `json:"from"`
}

// pastEvent is what a line says.
type pastEvent struct {
	client.Message
	line int
	seq  uint64 // in the file; 0 = nothing refers to it
	made bool   // its room is to be made before
}

// disorder is by how much the lines of a room may be out of order, as the mesh takes it.
const disorder = time.Minute

// nextPast returns the next event of a file, io.EOF after the last. What makes sense only where it
// was said is passed over.
func nextPast(records *replay.Records) (pastEvent, error) {
	for {
		number, text, err := records.Line()
		if err != nil {
			return pastEvent{}, err
		}
		var is pastLine
		if err := json.Unmarshal(text, &is); err != nil {
			return pastEvent{}, records.Wrong(err)
		}
		e, err := is.event(number)
		switch {
		case err != nil:
			return pastEvent{}, records.Wrong(err)
		case e.Kind == client.KindRecall && (e.Detail.Undo || e.Detail.Key != ""): // of reactions and settings, which are gone
		case e.Kind < client.KindNews && (!is.Gone || e.Kind <= client.KindCreate || e.Kind == client.KindSet):
			return e, nil
		}
	}
}

func (l *pastLine) event(number int) (e pastEvent, err error) {
	kind, access := client.KindMessage, client.Access(0)
	if l.Kind != "" {
		kind, err = client.ParseKind(l.Kind)
	}
	if l.Access != "" && err == nil {
		access, err = client.ParseAccess(l.Access)
	}
	if err != nil {
		return e, err
	}
	d := &client.Detail{}
	if l.Detail != nil {
		if d, err = l.Detail.Parse(); err != nil {
			return e, err
		}
	}
	d.Undo = d.Undo && kind != client.KindSet // one that was erased has no value: it ends
	if d.Sent.IsZero() {
		d.Sent = time.UnixMilli(cmp.Or(l.TS, l.T))
	}
	if d.Sent.UnixMilli() <= 0 {
		return e, errors.New("ts is missing or before 1970")
	}
	user := cmp.Or(l.User, l.From)
	if room.OfMesh(user) { // it has appointed the heir of who was erased, and nobody else speaks in its name
		user = directory.SystemApp
	}
	if l.ID == "" { // known by what it says, so that the same file changes nothing
		says := sha256.Sum256(fmt.Appendf(nil, "%d %s %s", d.Sent.UnixMilli(), l.Kind, l.Text))
		l.ID = fmt.Sprintf("import-%x", says[:16])
	}
	return pastEvent{
		Message: client.Message{Room: l.Room, ID: l.ID, Kind: kind, Access: access, Type: l.Type, Content: l.Text, Detail: d, ActAs: user},
		line:    number, seq: l.Seq, made: access != 0 && kind != client.KindCreate,
	}, nil
}

// checkPast reads a whole file, and returns what is wrong with the first line that is.
func checkPast(path, app string) error {
	records, err := replay.Open(path)
	if err != nil {
		return err
	}
	defer records.Close()
	type known struct {
		last  time.Time
		first uint64
		seq   uint64
	}
	rooms := map[string]known{}
	for {
		e, err := nextPast(records)
		switch {
		case errors.Is(err, io.EOF) && len(rooms) == 0:
			return fmt.Errorf("%s has no events", path)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		is, d := rooms[e.Room], e.Detail
		refers := []uint64{d.ReplyTo, d.Thread, d.Target}
		if d.Subject == "" { // else the last of the range may be gone, and was passed over
			refers = append(refers, d.Upto)
		}
		err = e.Check(app)
		for _, seq := range refers {
			if seq != 0 && (seq > is.seq || seq < is.first) {
				err = fmt.Errorf("the event refers to seq %d, but no earlier line of room %q has that seq", seq, e.Room)
			}
		}
		switch {
		case err != nil:
		case is.last.Sub(d.Sent) > disorder:
			err = fmt.Errorf("the event is older than an earlier event of room %q: sort the lines by time", e.Room)
		case e.seq != 0 && e.seq <= is.seq:
			err = fmt.Errorf("seq %d of room %q comes after %d", e.seq, e.Room, is.seq)
		}
		if err != nil {
			return records.Wrong(err)
		}
		if d.Sent.After(is.last) {
			is.last = d.Sent
		}
		is.first, is.seq = cmp.Or(is.first, e.seq), max(is.seq, e.seq)
		rooms[e.Room] = is
	}
}
