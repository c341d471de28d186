package attachment

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// File is an attachment that a reader may download.
type File struct {
	files.Record
	node  string // has a copy
	files *files.Files
}

// Find returns a file of a room, if the peer may download it.
func (s *Service) Find(ctx context.Context, p relay.Peer, roomID, fileID string) (File, error) {
	id := room.ID{App: p.App, Room: roomID}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	ahead, early := s.readAhead(ctx, fileRef{id.App, id.Room, fileID})
	var node string // locate sets it and r
	var r files.Record
	locate := func() (err error) {
		node, r, err = s.locateRecord(ahead, id, fileID)
		return err
	}
	if early {
		locate = inBackground(s.cfg.Tasks, locate)
	}
	_, floor, err := s.readableRange(ctx, p, id)
	if err != nil {
		return File{}, err
	}
	err = locate()
	if err == nil {
		err = s.checkInUse(ahead, r, p.User)
	}
	if wire.Code(err) == wire.CodeNotFound {
		s.parts.drop(fileRef{id.App, id.Room, fileID})
	}
	if err != nil {
		return File{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, roomReadTimeout)
	defer cancel()
	if r, err = s.visibleRecord(ctx, r, p.Reader(), floor); err != nil {
		return File{}, err
	}
	ctx, _ = withUseCheck(ctx)
	return File{s.files.Describe(ctx, r, p.User), node, s.files}, nil
}

const (
	// ownUploadTime is how long a user can open their upload without a check of its messages.
	ownUploadTime = time.Minute
	// useCheckTimeout limits that check.
	useCheckTimeout = 8 * time.Second
)

// checkInUse refuses a file that is still stored although its last message is deleted.
func (s *Service) checkInUse(ctx context.Context, r files.Record, user string) error {
	id := refOf(r).id()
	u, own := r.UploadedBy(user, 0)
	justUploaded := own && s.age(u.Since).Abs() < ownUploadTime // the age is negative if the clock was ahead at the upload
	if justUploaded {
		s.noteOpened(refOf(r), 0)
	}
	if justUploaded || s.stillSent(r) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, useCheckTimeout)
	defer cancel()
	// The nearest replica is enough to allow a download.
	if seq := firstShare(pageReadAhead(ctx), r); seq > 0 && seq <= r.After+firstPageEvents {
		return nil
	}
	page, _ := s.cfg.Router.Read(ctx, id, &wire.History{AfterSeq: r.After, Limit: firstPageEvents}, wire.PageBytes)
	if seq := firstShare(page, r); seq > 0 {
		s.noteOpened(refOf(r), seq)
		return nil
	}
	err := s.checkAnyUpload(ctx, r)
	if errors.Is(err, errUnreferenced) {
		return errNoFile(id, r.File)
	}
	return err
}

// firstShare returns the seq of the first event of a page that follows Record.After and shares the file, or 0.
func firstShare(page *wire.Page, r files.Record) uint64 {
	for _, e := range page.GetEvents() {
		if e.Seq > r.After && shares(new(e.Room()), r) {
			return e.Seq
		}
	}
	return 0
}

// mayServe is files.Config.MayServe.
func (s *Service) mayServe(ctx context.Context, l files.Signed, r files.Record) error {
	g, _ := s.openGrant(l) // the URL of an earlier release names no user
	return s.checkInUse(ctx, r, g.User)
}

// Content returns the whole file. The caller checks its Size first.
func (f File) Content(ctx context.Context) ([]byte, error) {
	return f.files.ReadRange(ctx, f.node, f.Record, 0, f.Size)
}

// Head returns up to n bytes from the start of the file.
func (f File) Head(ctx context.Context, n int64) ([]byte, error) {
	return f.files.ReadRange(ctx, f.node, f.Record, 0, min(n, f.Size))
}

// Thumbnail returns the thumbnail of an image that has one, as a JPEG or PNG.
func (f File) Thumbnail(ctx context.Context) ([]byte, error) {
	return f.files.ReadThumbnail(ctx, f.node, f.Record)
}
