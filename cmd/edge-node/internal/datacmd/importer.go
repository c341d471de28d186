package datacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/replay"
	"github.com/starling-im/starling/wire"
)

// Imported is what became of an import.
type Imported struct {
	Rooms   int `json:"rooms"`
	Events  int `json:"events"`
	Present int `json:"present"` // there before, by another import or because it was so already
	// Failed are the lines at which a room has ended, the first hundred of them; Failures counts all.
	Failed   []importFailure `json:"failed"`
	Failures int             `json:"failures"`
}

type importFailure struct {
	Line int    `json:"line"`
	Room string `json:"room"`
	Why  string `json:"why"`
}

// importFailures bounds imported.Failed.
const importFailures = 100

// importer sends events, those of a room in their order.
type importer struct {
	client *client.Client
	began  time.Time

	mu    sync.Mutex
	ended *sync.Cond // a send has
	open  int
	rooms map[string]*importedRoom
	done  Imported
}

// importedRoom is a room on its way.
type importedRoom struct {
	open   int
	failed bool
	last   uint64  // the seq, in the file, of the last event that has its place
	shifts []shift // where the events are
}

// shift says that the events of a file from one on are so much further on in their room.
type shift struct {
	from uint64
	by   int64
}

func newImporter(c *client.Client) *importer {
	i := &importer{client: c, began: time.Now(), rooms: map[string]*importedRoom{}, done: Imported{Failed: []importFailure{}}}
	i.ended = sync.NewCond(&i.mu)
	return i
}

// run sends all events, and waits for how each ends.
func (i *importer) run(ctx context.Context, records *replay.Records) (err error) {
	for ctx.Err() == nil {
		var e pastEvent
		if e, err = nextPast(records); err != nil {
			break
		}
		if e.made {
			i.send(ctx, pastEvent{line: e.line, Message: client.Message{
				Room: e.Room, ID: "import-room", Kind: client.KindCreate, Access: e.Access, ActAs: e.ActAs, Detail: &client.Detail{Sent: e.Detail.Sent},
			}})
		}
		if i.refer(&e) {
			i.send(ctx, e)
		}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	for i.open > 0 {
		i.ended.Wait()
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// refer puts the numbers of the room in place of those of the file, once they are known. It reports
// whether the room takes events.
func (i *importer) refer(e *pastEvent) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	r := i.rooms[e.Room]
	if r == nil {
		r = &importedRoom{}
		i.rooms[e.Room] = r
	}
	d := e.Detail
	for _, seq := range [...]*uint64{&d.ReplyTo, &d.Thread, &d.Target, &d.Upto} {
		for *seq > r.last && r.open > 0 {
			i.ended.Wait()
		}
		*seq = r.place(*seq)
	}
	return !r.failed
}

func (r *importedRoom) place(seq uint64) uint64 {
	n, found := slices.BinarySearchFunc(r.shifts, seq, func(s shift, seq uint64) int { return cmp.Compare(s.from, seq) })
	if found {
		n++
	}
	if seq == 0 || n == 0 {
		return seq
	}
	return uint64(int64(seq) + r.shifts[n-1].by)
}

func (i *importer) send(ctx context.Context, e pastEvent) {
	i.mu.Lock()
	r := i.rooms[e.Room]
	if r == nil {
		r = &importedRoom{}
		i.rooms[e.Room] = r
	}
	i.open++
	r.open++
	i.mu.Unlock()
	i.client.Send(ctx, e.Message, func(ack client.Ack, err error) {
		i.mu.Lock()
		defer i.mu.Unlock()
		i.open--
		r.open--
		i.settle(r, &e, ack, err)
		i.ended.Broadcast()
	})
}

// isSo reports whether a refusal says that all is as it is to be. A setting that ends may have been erased,
// and who leaves for that reason may have been in a room for two, of which nobody is a member.
func (e *pastEvent) isSo(code string) bool {
	switch code {
	case wire.CodeNotFound:
		return e.Kind == client.KindSet && e.Content == ""
	case wire.CodeNotMember:
		return e.Kind == client.KindLeave && e.Detail.Subject != ""
	}
	return code == wire.CodeExists || code == wire.CodeAlreadyMember
}

// settle notes how an event has ended; i is locked.
func (i *importer) settle(r *importedRoom, e *pastEvent, ack client.Ack, err error) {
	var rejected *client.Rejected
	switch {
	case err == nil && ack.Duplicate:
		i.done.Present++
	case err == nil:
		i.done.Events++
	case errors.As(err, &rejected) && e.isSo(rejected.Err.Code):
		i.done.Present++
		return
	case errors.As(err, &rejected):
		if !r.failed {
			r.failed = true
			i.done.Failures++
			if len(i.done.Failed) < importFailures {
				i.done.Failed = append(i.done.Failed, importFailure{e.line, e.Room, rejected.Err.Error()})
			}
		}
		return
	default: // it was given up, as all are
		return
	}
	if e.seq == 0 {
		return
	}
	by := int64(ack.Seq) - int64(e.seq)
	if n := len(r.shifts); n == 0 || r.shifts[n-1].by != by {
		r.shifts = append(r.shifts, shift{e.seq, by})
	}
	r.last = e.seq
}

func (i *importer) progress() string {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := i.done.Events + i.done.Present
	return fmt.Sprintf("%d events, %.0f/s", all, float64(all)/time.Since(i.began).Seconds())
}

// end returns what became of all.
func (i *importer) end() Imported {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.done.Rooms = len(i.rooms)
	return i.done
}
