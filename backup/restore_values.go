package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An app's bots, functions, incoming webhooks and push settings are values in room.StoreRoom. If the
// cluster's app has a store with another history, the restore merges the backup's values into it.
// Package appstore describes the room's layout.

// storedValue is an entry of a store's index.
type storedValue struct {
	Name, SHA256, Upload string
	Size                 int
}

// archivedStore is the content of a store in a backup.
type archivedStore struct {
	index struct {
		Entries []storedValue
	}
	chunks map[string]string // base64, by client_msg_id
}

func (s *archivedStore) add(e *wire.Event) {
	_, _, text := room.Unmarked(e.Content)
	if !strings.HasPrefix(e.ClientMsgId, "index/") {
		s.chunks[e.ClientMsgId] = text
	} else if text != "" && json.Unmarshal([]byte(text), &s.index) != nil {
		s.index.Entries = nil
	}
}

// value returns false if the backup lacks the value's plain text.
func (s *archivedStore) value(v storedValue) (value []byte, ok bool) {
	for i := 0; len(value) < v.Size; i++ {
		chunk, err := base64.StdEncoding.DecodeString(s.chunks[fmt.Sprint(v.Upload, "/", i)])
		if err != nil || len(chunk) == 0 {
			return nil, false
		}
		value = append(value, chunk...)
	}
	return value, fmt.Sprintf("%x", sha256.Sum256(value)) == v.SHA256
}

// conflictingStore returns an app's store in the backup if the cluster cannot import it as a room, and
// must merge its values. Otherwise it returns nil.
func (r *restoration) conflictingStore(ctx context.Context, a *Archive, m *Manifest, existing directory.App) (*archivedStore, error) {
	id := room.ID{App: existing.Name, Room: room.StoreRoom}
	archived := r.archived[id]
	if r.caller == nil || existing.StoreVersion == "" || archived.state.Head == 0 {
		return nil, nil
	}
	results, err := call(ctx, r.caller, admin.CompareRooms, admin.CompareRoomsArgs{Rooms: []admin.ArchivedRoom{{App: id.App, Room: id.Room, State: archived.state.Append(nil)}}})
	isKept := slices.Contains(results, admin.RoomPresent) && !r.MergeSettings // what it lacks was deleted since
	if err != nil || isKept || slices.Contains(results, admin.RoomAbsent) {
		return nil, r.unlessImporting(existing, err)
	}
	if _, err := call(ctx, r.caller, admin.RestoreValue, admin.RestoreValueArgs{App: id.App}); wire.Code(err) == wire.CodeNotFound {
		return nil, nil // an earlier release
	}
	store := &archivedStore{chunks: map[string]string{}}
	err = r.readRoom(ctx, a, m, id, func(e *wire.Event) {
		if e.Kind == wire.Kind_KIND_MESSAGE {
			store.add(e)
		}
	})
	if isDamaged(err) || err == nil && store.index.Entries == nil {
		return nil, nil // the import reports the room
	}
	return store, err
}

// readRoom passes the events of one room in a backup to each, in order.
func (r *restoration) readRoom(ctx context.Context, a *Archive, m *Manifest, id room.ID, each func(*wire.Event)) error {
	wanted, err := a.objectsOf(ctx, m, func(other room.ID) bool { return other == id })
	if err != nil {
		return err
	}
	return a.scan(ctx, m, wanted, func(p dataObject) error {
		for _, part := range p.parts {
			if (room.ID{App: part.App, Room: part.Room}) != id || !r.archived[id].in(p.layer) {
				continue
			}
			for _, b := range part.Events {
				if e, err := wire.DecodeEvent(b); err == nil {
					each(e)
				}
			}
		}
		return p.err
	})
}

// unlessImporting drops the error of comparing a store that an interrupted restore has imported in part.
func (r *restoration) unlessImporting(existing directory.App, err error) error {
	if existing.Restoring != "" {
		return nil
	}
	return err
}

// isWordList selects the values that an app's filters need, and that therefore precede its settings. The
// others follow the pause of its functions, and the revocations of its webhooks.
func isWordList(v storedValue) bool { return strings.HasPrefix(v.Name, "filters/") }

// mergeStore merges the word lists or the other values of a conflicting store into the cluster's app, or
// only compares them.
func (r *restoration) mergeStore(ctx context.Context, app *selectedApp, wordLists bool) error {
	store := app.store
	if store == nil {
		return nil
	}
	delete(r.archived, room.ID{App: app.Name, Room: room.StoreRoom})
	mode := admin.RestorePlan
	if r.MergeSettings && !r.DryRun {
		mode = admin.RestoreApply
	}
	// A document refers to values such as code, whose names are longer.
	values := slices.SortedStableFunc(slices.Values(store.index.Entries), func(a, b storedValue) int { return cmp.Compare(len(b.Name), len(a.Name)) })
	for _, v := range slices.DeleteFunc(values, func(v storedValue) bool { return isWordList(v) != wordLists }) {
		value, ok := store.value(v)
		more, err := []admin.RestoredItem(nil), error(wire.Errorf(wire.CodeBadRequest, "the backup lacks its decrypted content"))
		if ok {
			more, err = r.sendValue(ctx, admin.RestoreValueArgs{App: app.Name, Name: v.Name, Mode: mode}, v, value)
		}
		if e := wire.AsError(err); err != nil && (ctx.Err() != nil || e.Retryable || e.Unknown()) {
			return fmt.Errorf("cannot merge the stored value %q of app %s: %w", v.Name, app.Name, err)
		} else if err != nil {
			more = []admin.RestoredItem{{Kind: "stored value", Name: v.Name, Status: admin.ItemFailed, Detail: e.Message}}
		}
		for _, item := range more {
			if item.Status == admin.ItemMerged && !r.MergeSettings {
				item.Status = admin.ItemMissing
			}
			app.report = append(app.report, item)
		}
	}
	return nil
}

func (r *restoration) sendValue(ctx context.Context, args admin.RestoreValueArgs, v storedValue, value []byte) ([]admin.RestoredItem, error) {
	for offset, restarts := 0, 0; restarts <= maxImportRestarts; {
		args.Chunk = admin.ValueChunk{SHA256: v.SHA256, Size: v.Size, Offset: offset, Data: value[offset:min(len(value), offset+admin.FileChunkBytes)]}
		result, err := call(ctx, r.caller, admin.RestoreValue, args)
		if err != nil || result.Offset >= len(value) {
			return result.Items, err
		}
		if result.Offset <= offset {
			restarts++
		}
		offset = max(0, result.Offset)
	}
	return nil, wire.Errorf(wire.CodeUnavailable, "the upload makes no progress")
}
