package backup

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An app's knowledge bases are records in room.KnowledgeRoom, which package knowledge describes. If the
// cluster's app has that room, the backup's cannot be imported, so the restore adds its documents.

// knowledgeBatchBytes makes the names and texts of one call fit in a frame even if JSON escapes every byte.
const knowledgeBatchBytes = wire.BulkFrame / 7

// knowledgeRecord is a record with its event.
type knowledgeRecord struct {
	record.Record
	event admin.ArchivedBase
}

// archivedBase is a knowledge base in a backup.
type archivedBase struct {
	admin.ArchivedBase
	documents map[string][]knowledgeRecord // the parts of each text, by source
}

// mergeKnowledge adds the knowledge bases that an existing app lacks, and reports those that it leaves out.
func (r *restoration) mergeKnowledge(ctx context.Context, a *Archive, m *Manifest, existing directory.App) error {
	id := room.ID{App: existing.Name, Room: room.KnowledgeRoom}
	state, app := r.archived[id].state, r.apps[id.App]
	if r.caller == nil || state.Head == 0 {
		return nil
	}
	archived := []admin.ArchivedRoom{{App: id.App, Room: id.Room, State: state.Append(nil)}}
	results, err := call(ctx, r.caller, admin.CompareRooms, admin.CompareRoomsArgs{Rooms: archived})
	if err != nil || slices.Contains(results, admin.RoomAbsent) {
		return r.unlessImporting(existing, err)
	}
	records, readable, err := r.readKnowledge(ctx, a, m, id)
	if isDamaged(err) || err == nil && !readable {
		return nil // the import reports the room
	} else if err != nil {
		return err
	}
	bases, model := knowledgeOf(records)
	isPresent := slices.Contains(results, admin.RoomPresent) // the cluster's versions continue the backup's
	for _, name := range slices.Sorted(maps.Keys(bases)) {
		args := admin.RestoreKnowledgeArgs{App: id.App, Base: name, Archived: bases[name].ArchivedBase}
		args.Archived.Version = state.MsgID()
		switch item, err := r.restoreBase(ctx, args, bases[name]); {
		case isUnknownQuery(err):
			app.report.Add(admin.ItemNote, "knowledge base", name, "left out with all that follow it, because the "+
				"node's release cannot add knowledge bases to an existing app: upgrade it, and restore again")
			return nil
		case wire.Code(err) == wire.CodeTooMany:
			app.report.Add(admin.ItemFailed, "knowledge base", name, wire.AsError(err).Message)
		case err != nil:
			return err
		case item.Status == "", item.Status == admin.ItemDiffers && isPresent:
		default:
			app.report = append(app.report, item)
		}
	}
	if !isPresent {
		delete(r.archived, id)
	}
	if !isPresent && model != "" {
		app.report.Add(admin.ItemNote, "embedding model", model, "left out: the app keeps its own setting")
	}
	return nil
}

// isUnknownQuery tells a node that lacks an operation from one that has not found the app or its room.
func isUnknownQuery(err error) bool {
	return wire.Code(err) == wire.CodeNotFound && strings.HasPrefix(wire.AsError(err).Message, "unknown query")
}

// readKnowledge returns the records that are not recalled, by seq. They are not readable if one is
// encrypted or of a later format.
func (r *restoration) readKnowledge(
	ctx context.Context, a *Archive, m *Manifest, id room.ID,
) (records map[uint64]knowledgeRecord, readable bool, err error) {
	records, readable = map[uint64]knowledgeRecord{}, true
	err = r.readRoom(ctx, a, m, id, func(e *wire.Event) {
		_, _, text := room.Unmarked(e.Content)
		switch first := e.Detail.GetTargetSeq(); {
		case e.TsMs > r.until:
		case e.Kind == wire.Kind_KIND_RECALL:
			for seq := first; seq <= min(max(first, e.Detail.GetUptoSeq()), e.Seq); seq++ {
				delete(records, seq)
			}
		case e.Kind == wire.Kind_KIND_MESSAGE && text != "":
			decoded, err := record.Decode(e.Seq, text)
			readable = readable && err == nil
			if decoded.Kind != record.KindVectors { // the cluster embeds the documents with its own model
				records[e.Seq] = knowledgeRecord{decoded, admin.ArchivedBase{Seq: e.Seq, MsgID: e.MsgId, TimeMs: e.TsMs}}
			}
		}
	})
	return records, readable, err
}

// knowledgeOf returns the knowledge bases with their complete documents, and the embedding model's name.
func knowledgeOf(records map[uint64]knowledgeRecord) (bases map[string]*archivedBase, model string) {
	bases = map[string]*archivedBase{}
	parts, sizes := map[string][]knowledgeRecord{}, map[string]int{} // by upload
	for _, seq := range slices.Sorted(maps.Keys(records)) {
		r := records[seq]
		if r.Kind == record.KindModel && r.Model != nil {
			model = r.Model.Model
		}
		if r.Kind != record.KindBase && r.Kind != record.KindText {
			continue
		}
		if bases[r.Base] == nil {
			bases[r.Base] = &archivedBase{r.event, map[string][]knowledgeRecord{}}
		}
		parts[r.Upload] = append(parts[r.Upload], r)
		sizes[r.Upload] += len(r.Body)
		if r.Kind == record.KindBase {
			bases[r.Base].ArchivedBase = r.event
		} else if sizes[r.Upload] == r.Size {
			bases[r.Base].documents[r.Source] = parts[r.Upload]
		}
	}
	return bases, model
}

// restoreBase sends a knowledge base for as long as the cluster wants it.
func (r *restoration) restoreBase(
	ctx context.Context, args admin.RestoreKnowledgeArgs, b *archivedBase,
) (admin.RestoredItem, error) {
	args.Mode = admin.RestorePlan
	item, err := call(ctx, r.caller, admin.RestoreKnowledge, args)
	for _, documents := range append(b.batches(), nil) {
		if err != nil || item.Status != admin.ItemMerged || r.DryRun {
			break
		}
		args.Mode, args.Batch.Documents = admin.RestoreApply, documents
		item, err = call(ctx, r.caller, admin.RestoreKnowledge, args)
	}
	return item, err
}

// batches divides the documents among calls, each of which takes one piece of a text at most.
func (b *archivedBase) batches() (batches [][]admin.KnowledgeDocument) {
	bytes := 0
	for _, source := range slices.Sorted(maps.Keys(b.documents)) {
		parts, hash, upload := b.documents[source], sha256.New(), rand.Text()
		slices.SortFunc(parts, func(x, y knowledgeRecord) int { return x.Offset - y.Offset })
		for _, part := range parts {
			hash.Write([]byte(part.Body))
		}
		for i, part := range parts {
			last, size := len(batches)-1, len(source)+len(part.Body)
			isFull := last < 0 || len(batches[last]) == admin.MaxKnowledgeBatch || bytes+size > knowledgeBatchBytes
			if isFull || i > 0 {
				batches, last, bytes = append(batches, nil), last+1, 0
			}
			piece := &admin.KnowledgePiece{
				Upload: upload, Offset: part.Offset, Size: part.Size, SHA256: fmt.Sprintf("%x", hash.Sum(nil)),
			}
			document := admin.KnowledgeDocument{Source: source, Text: part.Body, Piece: piece}
			batches[last], bytes = append(batches[last], document), bytes+size
		}
	}
	return batches
}
