package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"path"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/workspace"
	"github.com/starling-im/starling/wire"
)

// errRoomFailed ends the conversion of a room whose failure the Sender has recorded.
var errRoomFailed = errors.New("the room rejected an event")

// exportSender sends the names, rooms and files of an export.
type exportSender struct {
	export *Export
	client *client.Client
	events *Sender
}

// Send imports a planned export. It adds what the cluster refuses to the plan's LeftOut.
func (x *Export) Send(ctx context.Context, c *client.Client) (Result, error) {
	s := exportSender{x, c, NewSender(c)}
	if err := x.checkConflicts(ctx, s.create); err != nil {
		return Result{}, err
	}
	if err := s.sendNames(ctx); err != nil {
		return Result{}, err
	}
	x.begin("importing")
	largestFirst := slices.SortedStableFunc(slices.Values(x.rooms), func(a, b *Room) int { return cmp.Compare(b.Messages, a.Messages) })
	err := forEach(ctx, largestFirst, s.sendRoom)
	return s.events.Result(), err
}

// forEach runs up to exportWorkers calls at a time, until one fails.
func forEach[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var workers sync.WaitGroup
	slots := make(chan struct{}, exportWorkers)
	for _, item := range items {
		if slots <- struct{}{}; ctx.Err() != nil {
			break
		}
		workers.Go(func() {
			if err := do(ctx, item); err != nil {
				cancel(err)
			}
			<-slots
		})
	}
	workers.Wait()
	return context.Cause(ctx)
}

// sendNames names the users who have no name. If all rooms exist, an earlier run has done so, and
// doing it again would bring back the names of erased users.
func (s exportSender) sendNames(ctx context.Context) error {
	x := s.export
	x.begin("setting names")
	if !slices.ContainsFunc(x.rooms, func(r *Room) bool { exists, _ := x.opts.RoomExists(r.ID); return !exists }) {
		return nil
	}
	users := slices.Collect(maps.Values(x.workspace.Users))
	return forEach(ctx, users, func(ctx context.Context, u *workspace.User) error {
		defer x.advance(1, int64(len(users)))
		id := x.users.ID(u.Key)
		profile, err := s.client.Profile(ctx, id)
		if err == nil && profile.Name == "" && !profile.Restricted || wire.Code(err) == wire.CodeNotFound {
			_, err = s.client.SetProfile(ctx, id, client.ProfileUpdate{Name: new(truncate(displayName(u), admin.MaxProfileNameBytes))})
		}
		if wire.Code(err) == wire.CodeBadRequest {
			s.leaveOut("invalid display names")
		} else if err != nil {
			return fmt.Errorf("cannot set the name of %q: %w", id, err)
		}
		return nil
	})
}

func (s exportSender) leaveOut(what string) {
	s.export.mu.Lock()
	defer s.export.mu.Unlock()
	s.export.workspace.LeftOut[what]++
}

func (s exportSender) sendRoom(ctx context.Context, r *Room) error {
	defer s.events.finish(r.ID)
	err := s.export.newConverter(r, func(e *event, files []workspace.File) error {
		if len(files) > 0 {
			return s.sendWithFiles(ctx, e, files)
		}
		e.exclusive = e.Kind == client.KindCreate
		if !s.events.send(ctx, e) {
			return errRoomFailed
		}
		if e.exclusive { // nothing may reach a room that has other readers
			s.events.flush(r.ID)
		}
		return nil
	}).run(ctx)
	if errors.Is(err, errRoomFailed) {
		return nil
	}
	return err
}

func (s exportSender) sendWithFiles(ctx context.Context, e *event, files []workspace.File) error {
	last, ok := s.events.flush(e.Room)
	if !ok {
		return errRoomFailed
	}
	// A repeated import must not upload again, least of all the file of a message that was deleted since.
	page, err := s.client.History(ctx, e.Room, last, 1)
	if err == nil && len(page.Events) > 0 && page.Events[0].ID == e.ID {
		s.events.complete(e, client.Ack{Seq: page.Events[0].Seq, Duplicate: true}, nil)
		return nil
	}
	for _, f := range files {
		switch uploaded, err := s.upload(ctx, e.Room, f); {
		case err == nil:
			e.Detail.Attachments = append(e.Detail.Attachments, uploaded)
		case wire.Code(err) == wire.CodeTooLarge:
			s.leaveOut("files beyond the app's size limit")
			e.Content = noteMissingFile(e.Content, f)
		default:
			s.events.complete(e, client.Ack{}, fmt.Errorf("cannot upload %q: %w", f.Name, err))
			return errRoomFailed
		}
	}
	s.events.send(ctx, e)
	s.events.flush(e.Room) // if attaching fails, later events would make a retry too old
	return nil
}

// upload unpacks a file first, because an upload must be able to seek.
func (s exportSender) upload(ctx context.Context, room string, f workspace.File) (client.File, error) {
	size := s.export.files.Size(f.Path)
	if size > maxSpoolBytes {
		return client.File{}, wire.TooLarge("a file", uint64(size), maxSpoolBytes)
	}
	unpacked, err := temporary(f.Name)
	if err != nil {
		return client.File{}, err
	}
	defer unpacked.Close()
	if err := s.export.files.Copy(ctx, unpacked.file, f.Path); err != nil {
		return client.File{}, err
	}
	return s.client.Upload(ctx, room, f.Name, mime.TypeByExtension(path.Ext(f.Name)), io.NewSectionReader(unpacked.file, 0, size), nil)
}
