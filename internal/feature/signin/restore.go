package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"strings"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A record is encrypted with a key of its cluster, so a backup gets a device's record in plain. That
// admits nobody: it has only a hash of the device's secret, and a Provider that needs that secret.

// archivedVersion begins the value of a record in a backup.
const archivedVersion = "archived1."

type archivedRecord struct {
	record
	Salt string `json:"salt,omitzero"` // directory.State.SignInSalt
}

// Export rewrites an event of an inbox for a backup, and reports whether it did. The event keeps its hash.
func (s *Service) Export(inbox room.ID, e *room.Event) bool {
	if e.Kind != room.Record || e.Detail == nil || e.Detail.Key != room.RecordSignIns || e.Content == "" {
		return false
	}
	stored := *e
	_, _, stored.Content = room.Unmarked(e.Content)
	rec, err := s.decode(ref{app: inbox.App, user: e.User}, stored, 0)
	if err != nil || !rec.isDurableDevice() || s.revoked(rec) {
		return false
	}
	rec.ProviderKey = nil                                   // the device supplies it again with its next request for a token
	plain, _ := json.Marshal(archivedRecord{rec, rec.salt}) // strings and numbers
	e.Keep(inbox)
	_, digests, _ := room.Unmarked(e.Content)
	e.Content = room.Marked(room.OpenedMark, digests, archivedVersion+string(plain))
	return true
}

// restore handles admin.RestoreSignIns. The app's revocations must have been restored before.
func (s *Service) restore(ctx context.Context, p relay.Peer, a admin.RestoreSignInsArgs) (int, error) {
	app, _ := s.cfg.Cluster.State().App(a.App)
	if !app.KeptSignIns {
		change := directory.Change{SetApp: directory.AppSettings{App: a.App, Settings: directory.Settings{KeptSignIns: true}}}
		if err := s.cfg.Directory.Change(ctx, rand.Text(), p.User, change); err != nil {
			return 0, err
		}
	}
	if err := s.cfg.Revocations.Sync(ctx, a.App); err != nil {
		return 0, err
	}
	kept := 0
	var writes sync.WaitGroup
	errs := make([]error, len(a.Devices))
	for i, d := range a.Devices {
		if rec, ok := s.restorable(a, d); ok {
			kept++
			writes.Go(func() { errs[i] = s.rewrite(ctx, rec) })
		}
	}
	writes.Wait()
	return kept, cmp.Or(errs...)
}

// restorable returns the record of a device that is not known to have been signed out.
func (s *Service) restorable(a admin.RestoreSignInsArgs, d admin.ArchivedSignIn) (_ record, ok bool) {
	var archived archivedRecord
	plain, known := strings.CutPrefix(d.Value, archivedVersion)
	if !known || json.Unmarshal([]byte(plain), &archived) != nil {
		return record{}, false
	}
	rec := archived.record
	rec.ref, rec.salt = ref{a.App, d.User, d.ID}, archived.Salt
	return rec, archived.Salt == a.Salt && s.valid(rec) // the archive may know of a theft that this cluster does not
}

// rewrite stores a record unless the inbox has one with its ID, or is full.
func (s *Service) rewrite(ctx context.Context, rec record) error {
	return retries.Do(ctx, func() (err error) {
		if _, rec.Epoch, err = s.read(ctx, rec.ref, true); err != nil {
			return err
		}
		if err := s.write(ctx, rec); err != errChanged && wire.Code(err) != wire.CodeTooMany {
			return err
		}
		return nil
	})
}
