package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"os"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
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

// Send imports a checked export. It adds what the cluster refuses to the plan's LeftOut.
func (x *Export) Send(ctx context.Context, c *client.Client) (Result, error) {
	s := exportSender{x, c, NewSender(c)}
	if err := x.downloadFiles(ctx); err != nil {
		return Result{}, err
	}
	if err := s.sendGuests(ctx); err != nil {
		return Result{}, err
	}
	if x.claim != nil {
		if _, err := c.Publish(ctx, *x.claim); isTaken(err) {
			return Result{}, errOtherMapping
		} else if err != nil {
			return Result{}, err
		}
	}
	if err := s.sendProfiles(ctx); err != nil {
		return Result{}, err
	}
	if err := x.sendAddresses(ctx, c); err != nil {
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

// sendProfiles sets the names and avatars that users lack.
func (s exportSender) sendProfiles(ctx context.Context) error {
	x := s.export
	x.begin("setting profiles")
	users := slices.Collect(maps.Values(x.workspace.Users))
	return forEach(ctx, users, func(ctx context.Context, u *workspace.User) error {
		defer x.advance(1, int64(len(users)))
		id := x.users.ID(u.Key)
		if x.erased[id] {
			return nil
		}
		profile, err := s.client.Profile(ctx, id)
		if err == nil && !profile.Restricted || wire.Code(err) == wire.CodeNotFound {
			err = s.completeProfile(ctx, id, u, profile)
		}
		if wire.Code(err) == wire.CodeBadRequest {
			s.export.leaveOut("invalid display names")
		} else if err != nil {
			return fmt.Errorf("cannot set the name of %q: %w", id, err)
		}
		if profile.Avatar != "" || profile.Restricted {
			return nil
		}
		return s.sendAvatar(ctx, id, u.Avatar)
	})
}

func (x *Export) leaveOut(what string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.plan.LeftOut[what]++
}

// sendRoom sends what a room lacks. If a user's event makes the rest too old, it compares again.
func (s exportSender) sendRoom(ctx context.Context, r *Room) (err error) {
	x := s.export
	s.events.countPresent(r.present)
	if r.current {
		s.events.begin(r.ID, 0, false)
		x.advance(int64(r.channel.Len()), int64(x.workspace.Messages))
		return nil
	}
	for attempt := 1; ; attempt++ {
		have := stored.New(x.system)
		if r.exists || attempt > 1 {
			if have, err = stored.Read(ctx, s.client, x.system, r.ID); err != nil {
				return err
			}
		}
		s.events.begin(r.ID, have.Head, attempt < maxRoomAttempts)
		c := x.newConverter(r, have, func(e *event, files []workspace.File) error { return s.sendEvent(ctx, e, files) })
		err = c.run(ctx)
		if overtaken := s.events.finish(r.ID); overtaken {
			continue
		}
		if errors.Is(err, errRoomFailed) {
			return nil
		}
		return err
	}
}

func (s exportSender) sendEvent(ctx context.Context, e *event, files []workspace.File) error {
	if len(files) > 0 {
		return s.sendWithFiles(ctx, e, files)
	}
	e.exclusive = e.Kind == client.KindCreate
	if !s.events.send(ctx, e) {
		return errRoomFailed
	}
	removes := e.Kind == client.KindKick || e.Kind == client.KindLeave
	if e.exclusive || removes || e.Detail.Key == stored.NeedsRead { // nothing may reach a room that has other readers
		s.events.flush(e.Room)
	}
	return nil
}

func (s exportSender) sendWithFiles(ctx context.Context, e *event, files []workspace.File) error {
	if !s.events.flush(e.Room) {
		return errRoomFailed
	}
	for _, f := range files {
		switch uploaded, err := s.upload(ctx, e.Room, f); {
		case err == nil:
			e.Detail.Attachments = append(e.Detail.Attachments, uploaded)
		case wire.Code(err) == wire.CodeTooLarge:
			s.export.leaveOut("files beyond the app's size limit")
			e.Content = noteMissingFile(e.Content, f)
		case f.Path == "" && errors.Is(err, os.ErrNotExist): // downloadFiles has counted it
			e.Content = noteMissingFile(e.Content, f)
		default:
			s.events.complete(e, client.Ack{}, fmt.Errorf("cannot upload %q: %w", f.Name, err))
			return errRoomFailed
		}
	}
	if files[0].Late && len(e.Detail.Attachments) == 0 { // its message has the note already
		s.events.skip(e)
		return nil
	}
	s.events.send(ctx, e)
	s.events.flush(e.Room) // if attaching fails, later events would make a retry too old
	return nil
}

// upload unpacks a file first, because an upload must be able to seek.
func (s exportSender) upload(ctx context.Context, room string, f workspace.File) (client.File, error) {
	mimeType := mime.TypeByExtension(path.Ext(f.Name))
	if f.Path == "" {
		downloaded, err := os.Open(s.export.opts.Downloads.Path(f.URL))
		if err != nil {
			return client.File{}, err
		}
		defer downloaded.Close()
		return s.client.Upload(ctx, room, f.Name, mimeType, downloaded, nil)
	}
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
	return s.client.Upload(ctx, room, f.Name, mimeType, io.NewSectionReader(unpacked.file, 0, size), nil)
}

// completeProfile adds the name, and the former ID and username by which tools mention the user.
func (s exportSender) completeProfile(ctx context.Context, id string, u *workspace.User, have client.Profile) error {
	var update client.ProfileUpdate
	if have.Name == "" {
		update.Name = new(truncate(displayName(u), admin.MaxProfileNameBytes))
	}
	former := slices.DeleteFunc(slices.Compact([]string{u.Key, u.Username}), func(name string) bool { return name == "" || name == id })
	_, recorded := have.Fields[admin.ImportedAsField]
	if isPerson := !s.export.users.IsPlaceholder(id); isPerson && !recorded && len(former) > 0 {
		update.Fields = map[string]string{admin.ImportedAsField: truncate(strings.Join(former, " "), admin.MaxProfileNameBytes)}
	}
	if update.Name == nil && update.Fields == nil {
		return nil
	}
	_, err := s.client.SetProfile(ctx, id, update)
	if code := wire.Code(err); update.Name == nil && (code == wire.CodeTooLarge || code == wire.CodeTooMany) {
		s.export.leaveOut("former IDs of users whose profiles are full")
		return nil
	}
	return err
}
