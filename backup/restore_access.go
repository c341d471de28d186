package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// signInBatchBytes limits the records in one request.
const signInBatchBytes = 24 << 10

// noteRevocations collects the entries in an event of an app's revocation log.
func (r *restoration) noteRevocations(name string, e *room.Event) error {
	app := r.apps[name]
	if app == nil {
		return nil
	}
	_, _, text := room.Unmarked(e.Content)
	entries, err := entry.Decode(text)
	for _, x := range entries {
		app.logged[x.Key] = x.Merge(app.logged[x.Key])
	}
	return err
}

// restoreRevocationLog merges the logs of all backups into the cluster's, which may have entries of its own.
func (r *restoration) restoreRevocationLog(ctx context.Context, app *selectedApp) error {
	if len(app.logged) == 0 || r.DryRun {
		return nil
	}
	if r.caller == nil {
		return wire.Errorf(wire.CodeUnsupported, "the node's release has no log of revocations: upgrade it")
	}
	for batch := range slices.Chunk(slices.Collect(maps.Values(app.logged)), entry.MaxBatch) {
		if _, err := call(ctx, r.caller, admin.RestoreRevocationLog, admin.RestoreRevocationLogArgs{App: app.Name, Entries: entry.Encode(batch)}); err != nil {
			return err
		}
	}
	return nil
}

// noteSignIns follows the records of devices through the events of a room.
func (r *restoration) noteSignIns(id room.ID, events [][]byte) {
	for _, encoded := range events {
		if wire.EventKind(encoded) != wire.Kind_KIND_RECORD {
			continue
		}
		e, err := wire.DecodeEvent(encoded)
		if err != nil || e.Detail.GetKey() != room.RecordSignIns {
			continue
		}
		_, _, value := room.Unmarked(e.Content)
		r.mu.Lock()
		if r.signIns[id] == nil {
			r.signIns[id] = map[string]string{}
		}
		if r.signIns[id][e.Detail.Subject] = value; value == "" {
			delete(r.signIns[id], e.Detail.Subject)
		}
		r.mu.Unlock()
	}
}

// restoreSignIns counts the sign-ins of the restored inboxes and, with KeepSignIns, stores them again.
func (r *restoration) restoreSignIns(ctx context.Context) error {
	byApp := map[string][]admin.ArchivedSignIn{}
	for inbox, records := range r.signIns {
		for id, value := range records {
			byApp[inbox.App] = append(byApp[inbox.App], admin.ArchivedSignIn{User: room.Parties(inbox.Room)[0], ID: id, Value: value})
			r.done.SignIns++
		}
	}
	if !r.KeepSignIns || r.DryRun {
		return nil
	}
	for name, app := range r.apps {
		for devices := byApp[name]; len(devices) > 0; {
			n := 0
			for size := 0; n < len(devices) && size < signInBatchBytes; n++ {
				size += len(devices[n].User) + len(devices[n].Value)
			}
			kept, err := call(ctx, r.caller, admin.RestoreSignIns, admin.RestoreSignInsArgs{App: name, Salt: app.signInSalt, Devices: devices[:n]})
			if err != nil {
				return fmt.Errorf("cannot restore the sign-ins of app %s: %w", name, err)
			}
			r.done.KeptSignIns, devices = r.done.KeptSignIns+kept, devices[n:]
		}
	}
	return nil
}
