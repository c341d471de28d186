package tenant

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// listKeys handles admin.AppKeys.
func (s *Service) listKeys(_ context.Context, _ relay.Peer, a admin.AppArgs) ([]admin.KeyInfo, error) {
	app, err := s.app(a.App)
	if err != nil {
		return nil, err
	}
	keys := []admin.KeyInfo{}
	for _, k := range app.Keys {
		keys = append(keys, keyInfo(a.App, k))
	}
	return keys, nil
}

func keyInfo(app string, k directory.Key) admin.KeyInfo {
	return admin.KeyInfo{App: app, ID: k.ID, Scopes: (grant.Every &^ grant.Lacking(k.Scopes)).Names()}
}

// putKey handles admin.PutAppKey. No other result contains the secret.
func (s *Service) putKey(ctx context.Context, p relay.Peer, a admin.PutAppKeyArgs) ([]admin.KeyInfo, error) {
	for _, scope := range a.Scopes {
		if !slices.Contains(grant.Scopes, scope) {
			return nil, wire.Errorf(wire.CodeBadRequest, "invalid scope %q: must be one of %s", scope, strings.Join(grant.Scopes, ", "))
		}
	}
	secret := rand.Text() + rand.Text() // text, because every JWT library accepts that unchanged
	key := directory.Key{ID: a.Key, Secret: []byte(secret), Scopes: sortedSet(a.Scopes)}
	err := s.cfg.Directory.Change(ctx, a.ID, query.CallerName(p), directory.Change{PutKey: directory.AppKey{App: a.App, Key: key}})
	if err == dirsync.ErrRepeatedID { // by identity: other conflicts have the same code
		return nil, wire.Errorf(wire.CodeConflict, "key %q was created, but the response with its secret was lost: delete it and create another", a.Key)
	}
	if err != nil {
		return nil, err
	}
	info := keyInfo(a.App, key)
	info.Secret = secret
	return []admin.KeyInfo{info}, nil
}

// deleteKey handles admin.DeleteAppKey.
func (s *Service) deleteKey(ctx context.Context, p relay.Peer, a admin.DeleteAppKeyArgs) ([]admin.KeyInfo, error) {
	// The change may end the caller's own session, which still delivers the result.
	ctx, cancel := withGrace(ctx)
	defer cancel()
	tooLow := s.cfg.Cluster.Require(directory.LevelLifecycle, "marking a key as leaked")
	change := directory.Change{DeleteKey: directory.AppKey{App: a.App, Key: directory.Key{ID: a.Key}, Leaked: a.Leaked && tooLow == nil}}
	if err := s.cfg.Directory.Change(ctx, a.ID, query.CallerName(p), change); err != nil {
		return nil, err
	}
	if a.Leaked && tooLow != nil { // a leaked key must not stay valid until the upgrade
		return nil, wire.Errorf(wire.CodeConflict, "key %q was deleted, but its scheduled messages and accepted sends remain: %s", a.Key, wire.AsError(tooLow).Message)
	}
	return s.listKeys(ctx, p, admin.AppArgs{App: a.App})
}

// resultGrace is how long a key's deletion is awaited after its request has been canceled.
const resultGrace = time.Second

// withGrace returns a context that ends resultGrace after parent.
func withGrace(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(resultGrace, cancel) })
	return ctx, func() { stop(); cancel() }
}

// issueToken handles admin.AppToken.
func (s *Service) issueToken(_ context.Context, p relay.Peer, a admin.AppTokenArgs) (admin.AppTokenInfo, error) {
	app, err := s.app(a.App)
	if err != nil {
		return admin.AppTokenInfo{}, err
	}
	i := slices.IndexFunc(app.Keys, func(k directory.Key) bool { return grant.Lacking(k.Scopes) == 0 })
	if i < 0 {
		return admin.AppTokenInfo{}, wire.Errorf(wire.CodeConflict, "cannot sign the token: app %q needs a key that has all scopes; create one", a.App)
	}
	key := edge.Key{ID: app.Keys[i].ID, App: a.App, Secret: app.Keys[i].Secret}
	expires := s.cfg.Cluster.Clock.Latest().Add(wire.TokenLife)
	token, err := edge.Mint(key, edge.Claims{User: query.CallerName(p), ActAs: "*", Expires: expires})
	return admin.AppTokenInfo{Token: token, Expires: expires.UnixMilli()}, err
}

// sortedSet returns a sorted copy of values without duplicates.
func sortedSet(values []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}
