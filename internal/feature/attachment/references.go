package attachment

import (
	"context"
	"encoding/json"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// fileMessage is the type of messages whose content describes one file.
	fileMessage = "file"
	// fileKey precedes the ID of a file in a message.
	fileKey = "file_id"
	// maxForwardedFiles limits the files that one message can forward.
	maxForwardedFiles = 10
)

// fileID matches a file's ID in JSON at any depth, and in a URL's query.
var fileID = regexp.MustCompile(fileKey + `\W{1,8}([0-9a-f]{64})\b`)

// reference is a message's mention of a file.
type reference struct {
	ID   string `json:"file_id"`
	Name string `json:"name"`
	Type string `json:"mime"`
}

// references returns the files that a message mentions. Only a file message gives a
// name and a type.
func references(messageType, content string) (all []reference) {
	if !strings.Contains(content, fileKey) {
		return nil
	}
	for _, match := range fileID.FindAllStringSubmatch(content, -1) {
		if ref := referenceTo(match[1], messageType, content); len(all) < maxForwardedFiles && !slices.Contains(all, ref) {
			all = append(all, ref)
		}
	}
	return all
}

// referenceTo returns what a message says about a file that it mentions.
func referenceTo(id, messageType, content string) (ref reference) {
	if messageType != fileMessage || json.Unmarshal([]byte(content), &ref) != nil || ref.ID != id {
		return reference{ID: id}
	}
	return ref
}

// describes reports whether a message is a file message for the file.
func describes(messageType, content, id string) bool {
	var ref reference
	return messageType == fileMessage && json.Unmarshal([]byte(content), &ref) == nil && ref.ID == id
}

// findReference searches a room for a message that refers to a file. It is files.Config.Find.
func (s *Service) findReference(ctx context.Context, r files.Record) (files.Found, error) {
	return s.search(ctx, r, files.Upload{User: r.User, After: r.After}, func(string, string) bool { return true })
}

// findUpload searches a room for the message of one upload. It is files.Config.FindUpload.
func (s *Service) findUpload(ctx context.Context, r files.Record, u files.Upload) (files.Found, error) {
	return s.search(ctx, r, u, func(user, name string) bool { return user == u.User && (name == "" || name == u.Name) })
}

// search returns the first message after u.After that refers to a file and that match accepts.
func (s *Service) search(ctx context.Context, r files.Record, u files.Upload, match func(user, name string) bool) (files.Found, error) {
	id := room.ID{App: r.App, Room: r.Room}
	found := files.Found{Upto: u.After}
	for {
		page, err := s.cfg.Router.ReadOrCached(ctx, id, &wire.History{AfterSeq: found.Upto, Linearizable: true}, wire.PageBytes)
		if wire.Code(err) == wire.CodeDeleted {
			err = fs.ErrNotExist
		}
		if err != nil {
			return found, err
		}
		for _, e := range page.Events {
			found.Upto = e.Seq
			if len(e.Removed) > 0 {
				found.Gone = found.Gone || e.User == u.User && e.Seq > u.Head
			} else if strings.Contains(e.Content, r.File) {
				if name := referenceTo(r.File, e.Type, e.Content).Name; match(e.User, name) {
					found.Seq, found.User, found.Name = e.Seq, e.User, name
					return found, nil
				}
			}
		}
		if len(page.Events) == 0 || !page.HasMore {
			return found, nil
		}
	}
}
