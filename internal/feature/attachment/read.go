package attachment

import (
	"context"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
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
	_, floor, err := s.readableRange(ctx, p, id)
	if err != nil {
		return File{}, err
	}
	node, r, err := s.locateRecord(ctx, id, fileID)
	if err != nil {
		return File{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, roomReadTimeout)
	defer cancel()
	if r, err = s.visibleRecord(ctx, r, p.Reader(), floor); err != nil {
		return File{}, err
	}
	return File{s.files.Describe(ctx, r, p.User), node, s.files}, nil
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
