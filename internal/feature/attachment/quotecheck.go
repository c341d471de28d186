package attachment

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fileField matches a JSON field with a file's ID, but not the text of one inside a JSON string.
var fileField = regexp.MustCompile(`"` + fileKey + `"\s*:\s*"([0-9a-f]{64})"`)

// quotedInFields returns the files among refs that a command quotes in a JSON field. Unlike ordinary
// text, such a field shows that the message needs the file. Forwards and pending sends are exempt,
// because their text has already been accepted.
func quotedInFields(c *room.Command, refs []reference) (quoted []string) {
	if !slices.ContainsFunc(refs, func(r reference) bool { return !r.explicit }) || isStored(c) || senderOf(c).Source != "" {
		return nil
	}
	for _, text := range textsOf(&room.Event{Content: c.Content, Detail: c.Detail}) {
		if !json.Valid([]byte(text)) {
			continue
		}
		for _, match := range fileField.FindAllStringSubmatch(text, -1) {
			if id := match[1]; slices.Contains(refs, reference{ID: id}) && !slices.Contains(quoted, id) {
				quoted = append(quoted, id)
			}
		}
	}
	return quoted
}

// checkQuotes refuses a message whose quote would not keep an upload that may be unsent; see
// followsUntraced. It passes a file that is known to be deleted, or cannot be checked.
func (s *Service) checkQuotes(p relay.Peer, c room.Command, quoted []string) error {
	id := destination(&c)
	if len(quoted) == 0 || s.cfg.Router.RoomCutOff(id) {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), forwardTimeout/2)
	defer cancel()
	for _, file := range quoted {
		// A backend's JSON may have its own file IDs, which must not cost a request to every node.
		args := peerop.LocateFileArgs{App: id.App, Room: id.Room, FileID: file}
		if p.Reader() == "" && bestLocation(s.locateLocal(ctx, args)).Record == nil {
			continue
		}
		var r files.Record
		if json.Unmarshal(s.locate(ctx, id, file).Record, &r) != nil || r.Said || r.HasUpload(c.User, "") || s.checkMayOpen(ctx, p, id, file, false) != errFileDeleted {
			continue
		}
		if q := s.newSearch(r); q.run(ctx) == nil && q.found.Seq == 0 && !q.found.Gone && q.doubtful > 0 {
			return wire.Errorf(wire.CodeNotFound, "cannot quote file %s: its uploader has deleted a message that may have had it: upload it again", file)
		}
	}
	return nil
}
