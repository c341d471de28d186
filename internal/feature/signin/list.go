package signin

import (
	"cmp"
	"context"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// ownerOf returns the user whose sign-ins a request names.
func ownerOf(p relay.Peer, named string) (ref, error) {
	r := ref{app: p.App, user: cmp.Or(named, p.User)}
	if r.user != p.User && !p.ActAs {
		return r, wire.Errorf(wire.CodeForbidden, "the token does not allow access to the sign-ins of %.200q", named)
	}
	return r, checkUserID(r.user)
}

// list handles admin.SignIns.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.SignInsArgs) ([]admin.SignIn, error) {
	r, err := ownerOf(p, a.User)
	if err != nil {
		return nil, err
	}
	records, _, err := s.read(ctx, r, true)
	list := []admin.SignIn{}
	for _, rec := range records {
		if s.valid(rec) {
			list = append(list, admin.SignIn{ID: rec.id, Device: rec.Device, Created: rec.Created, LastUsed: rec.Used, Expires: rec.Expires})
		}
	}
	return list, err
}

// end handles admin.EndSignIn.
func (s *Service) end(ctx context.Context, p relay.Peer, a admin.EndSignInArgs) (bool, error) {
	r, err := ownerOf(p, a.User)
	if err != nil {
		return false, err
	}
	if r.id = a.ID; len(r.id) != idLength {
		return false, wire.Errorf(wire.CodeBadRequest, "invalid sign-in ID %.40q: must have %d characters", a.ID, idLength)
	}
	if s.cfg.Router.RoomCutOff(r.inbox()) {
		e := wire.AsError(s.errCutOff(r))
		e.Message += ", or disconnect the user, which signs out all of their devices"
		return false, e
	}
	return s.removeIf(ctx, r, func(record) bool { return true })
}

// removeIf removes the matching ones among the records that r selects. It creates no inbox.
func (s *Service) removeIf(ctx context.Context, r ref, match func(record) bool) (found bool, _ error) {
	records, _, err := s.read(ctx, r, true)
	errs := make([]error, len(records))
	var removals sync.WaitGroup
	for i, rec := range records {
		if match(rec) {
			found = true
			removals.Go(func() { errs[i] = s.endSignIn(ctx, rec) })
		}
	}
	removals.Wait()
	return found, cmp.Or(err, cmp.Or(errs...))
}

// Signer implements access.SignIns.
func (s *Service) Signer(ctx context.Context, app, user, id string) (string, error) {
	rec, err := s.readOne(ctx, ref{app, user, id}, true)
	if err == nil && !s.valid(rec) {
		err = ErrEnded
	}
	return rec.Signer, err
}
