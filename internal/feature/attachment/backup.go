package attachment

import (
	"context"
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// copyStepTimeout limits one step of a file's export or import.
const copyStepTimeout = 45 * time.Second

var (
	errNoCopy     = errors.New("no reachable node has an intact copy")
	errWrongBytes = errors.New("the stored content does not match its SHA-256")
	errNoRoom     = errors.New("the cluster does not have the room")
)

func (s *Service) registerBackup() {
	query.Handle(s.cfg.Registry, admin.StoredFiles, s.storedFiles)
	handleCopy(s, admin.ExportFile, s.exportFile, func(problem string) admin.ExportedFile { return admin.ExportedFile{Problem: problem} })
	handleCopy(s, admin.ExportFileChunk, s.exportChunk, func(problem string) admin.FileChunk { return admin.FileChunk{Problem: problem} })
	handleCopy(s, admin.ImportFile, s.importFile, func(problem string) admin.ImportedFile { return admin.ImportedFile{Problem: problem} })
}

// handleCopy registers a step of an export or import. It enforces the room's residency rule, and
// turns a failure into a result.
func handleCopy[R any](s *Service, op admin.Op[admin.FileCopyArgs, R], step func(context.Context, room.ID, string, admin.FileCopy) (R, error), failure func(string) R) {
	query.Handle(s.cfg.Registry, op, func(ctx context.Context, _ relay.Peer, a admin.FileCopyArgs) (result R, _ error) {
		if at := a.Copy.Offset; at < 0 || at%admin.FileChunkBytes != 0 {
			return result, wire.Errorf(wire.CodeBadRequest, "invalid offset %d: must be a multiple of %d", at, admin.FileChunkBytes)
		}
		ctx, cancel := context.WithTimeout(ctx, copyStepTimeout)
		defer cancel()
		id := room.ID{App: a.App, Room: a.Room}
		err := s.checkFileArgs(a.App, a.Room, a.FileID)
		if err == nil {
			err = s.checkAccess(id, op.Name == admin.ImportFile.Name)
		}
		if err == nil {
			result, err = step(ctx, id, a.FileID, a.Copy)
		}
		if err != nil {
			return failure(s.copyProblem(a, err)), nil
		}
		return result, nil
	})
}

// copyProblem describes a failure without naming the room or the file.
func (s *Service) copyProblem(a admin.FileCopyArgs, err error) string {
	node := s.cfg.Cluster.Node
	switch {
	case errors.Is(err, errNoCopy), errors.Is(err, errWrongBytes), errors.Is(err, errNoRoom):
		return err.Error()
	case wire.Code(err) == wire.CodeKeyMissing:
		return "node " + node + " lacks a content key of the app"
	case wire.Code(err) == wire.CodeRegion:
		return "the room's content must not pass through the region of node " + node
	}
	s.cfg.Log.Warn("cannot copy a file to or from a backup", "app", a.App, "room", a.Room, "err", err)
	return "the content or the room is unavailable (see the log of node " + node + ")"
}

// storedFiles handles admin.StoredFiles.
func (s *Service) storedFiles(ctx context.Context, _ relay.Peer, a admin.StoredFilesArgs) (admin.StoredFilesPage, error) {
	list, failed, err := s.listFiles(ctx, a.App, a.After)
	if wire.Code(err) == wire.CodeNotFound { // the app was deleted during the backup
		return admin.StoredFilesPage{}, nil
	}
	page, unreadable := admin.StoredFilesPage{Next: list.Next}, false
	for node := range failed {
		switch {
		case node == "":
		case s.bucket != nil && !s.replicated(): // all uploads go to the bucket
			delete(failed, node)
		case !s.cfg.Cluster.Reachable(node):
			page.Offline = append(page.Offline, node)
			delete(failed, node)
		}
	}
	page.Problems = failed.problems()
	for _, f := range list.Files {
		if unreadable = unreadable || f.Unreadable; !f.Unreadable {
			page.Files = append(page.Files, admin.StoredFile{Room: f.Room, FileID: f.FileID, Revision: f.Revision})
		}
	}
	if unreadable {
		page.Problems = append(page.Problems, "the metadata of some files is damaged, or its content key is missing")
	}
	return page, err
}

// Encryption binds the data in a backup to these names, which do not depend on the cluster.
func metadataName(id room.ID, file string) string { return "backup/" + file + "/room/" + id.Room }
func chunkName(file string, offset int64) string  { return fmt.Sprintf("backup/%s/%d", file, offset) }

func (s *Service) decodeMetadata(id room.ID, file string, sealed []byte) (r files.Record, _ error) {
	text, err := s.cfg.Keys.DecryptData(id.App, metadataName(id, file), sealed)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	r.App, r.Room, r.File = id.App, id.Room, file
	return r, err
}

// storedRecord returns the record of a room's file and the node that has it, or errNoCopy.
func (s *Service) storedRecord(ctx context.Context, id room.ID, file string) (r files.Record, node string, _ error) {
	loc := s.locate(ctx, id, file)
	if json.Unmarshal(loc.Record, &r) != nil {
		return r, "", errNoCopy
	}
	return r, loc.Node, nil
}

// committedHead returns the head of a room, which may be deleted, or errNoRoom.
func (s *Service) committedHead(ctx context.Context, id room.ID) (uint64, error) {
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	if err == nil && page.HeadSeq == 0 && !page.Deleted {
		err = errNoRoom
	}
	return page.GetHeadSeq(), err
}

// exportFile handles admin.ExportFile.
func (s *Service) exportFile(ctx context.Context, id room.ID, file string, c admin.FileCopy) (out admin.ExportedFile, _ error) {
	r, _, err := s.storedRecord(ctx, id, file)
	stored := err == nil
	if !stored { // deleted or lost: the room's messages decide
		r = files.Record{App: id.App, Room: id.Room, File: file}
		if _, err = s.committedHead(ctx, id); err == nil && c.Metadata != nil {
			r, err = s.decodeMetadata(id, file, c.Metadata)
		}
	}
	if err == nil {
		r, err = s.files.Portable(context.WithValue(ctx, backupKey{}, true), r, func(files.Upload) bool { return stored })
	}
	if err != nil || len(r.Uploads) == 0 {
		return out, err
	}
	if !stored && c.Metadata == nil {
		return out, errNoCopy
	}
	for _, u := range r.Uploads {
		if !u.Said {
			out.Unsent = append(out.Unsent, u.User)
		}
	}
	text, _ := json.Marshal(r) // strings and numbers cannot fail
	out.Size = r.Size
	out.Metadata, err = s.cfg.Keys.EncryptData(id.App, metadataName(id, file), text)
	return out, err
}

// exportChunk handles admin.ExportFileChunk. The cursor is the state of the content's hash. It holds
// no content, because chunks end at block boundaries.
func (s *Service) exportChunk(ctx context.Context, id room.ID, file string, c admin.FileCopy) (out admin.FileChunk, _ error) {
	r, node, err := s.storedRecord(ctx, id, file)
	sum := sha256.New()
	if err == nil && c.Offset > 0 {
		err = sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(c.Cursor)
	}
	if err != nil {
		return out, err
	}
	data, err := s.files.ReadRange(ctx, node, r, c.Offset, admin.FileChunkBytes)
	if err != nil {
		return out, err
	}
	if sum.Write(data); c.Offset+admin.FileChunkBytes < r.Size {
		out.Cursor, err = sum.(encoding.BinaryMarshaler).MarshalBinary()
	} else if hex.EncodeToString(sum.Sum(nil)) != file {
		err = errWrongBytes
	}
	if err == nil {
		out.Data, err = s.cfg.Keys.EncryptData(id.App, chunkName(file, c.Offset), data)
	}
	return out, err
}

// importFile handles admin.ImportFile. The restored room decides which uploads come back, so
// whatever removed a message from it also keeps the message's file out.
func (s *Service) importFile(ctx context.Context, id room.ID, file string, c admin.FileCopy) (out admin.ImportedFile, _ error) {
	r, err := s.decodeMetadata(id, file, c.Metadata)
	if first, last := c.Data == nil, c.Offset+admin.FileChunkBytes >= r.Size; err == nil && (first || last) {
		r, err = s.neededUploads(ctx, id, r, c.Erased)
	}
	if errors.Is(err, errNoRoom) || err == nil && len(r.Uploads) == 0 {
		return admin.ImportedFile{Unneeded: true}, nil
	}
	var data []byte
	if err == nil && c.Data != nil {
		data, err = s.cfg.Keys.DecryptData(id.App, chunkName(file, c.Offset), c.Data)
	}
	if err != nil {
		return out, err
	}
	if c.Data == nil && s.isReadable(ctx, id, file) {
		return admin.ImportedFile{Offset: r.Size, Present: true}, nil
	}
	to := s.local
	if s.bucket != nil && (!s.replicated() || s.migrates(s.likelyGroup(id)) && s.bucketUp()) {
		to = s.bucket
	}
	if out.Offset, err = to.files.Import(ctx, r, c.Offset, data); err == nil && out.Offset == r.Size && to == s.local {
		err = s.replicate(ctx, fetchRequest{fileRef: fileRef{id.App, id.Room, file}})
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = nil // a large file: the copying continues
		}
	}
	return out, err
}

// neededUploads returns a record from a backup with the uploads that its room needs now.
func (s *Service) neededUploads(ctx context.Context, id room.ID, r files.Record, erased map[string]int64) (files.Record, error) {
	head, err := s.committedHead(ctx, id)
	if err != nil {
		return r, err
	}
	r.After = min(r.After, head) // the room may have been restored to an earlier time
	return s.files.Portable(ctx, r, func(u files.Upload) bool { return u.Head <= head && u.Since > erased[u.User] })
}

// isReadable reports whether a room has a file whose download would start.
func (s *Service) isReadable(ctx context.Context, id room.ID, file string) bool {
	r, node, err := s.storedRecord(ctx, id, file)
	if err == nil {
		_, err = s.files.ReadRange(ctx, node, r, 0, 1)
	}
	return err == nil
}
