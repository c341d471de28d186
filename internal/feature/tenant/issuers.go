package tenant

import (
	"context"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/keyset"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// listIssuers handles admin.Issuers.
func (s *Service) listIssuers(_ context.Context, _ relay.Peer, a admin.IssuersArgs) ([]admin.IssuerInfo, error) {
	app, err := s.app(a.App)
	if err != nil {
		return nil, err
	}
	stats := s.cfg.Access.KeySets().Stats()
	infos := []admin.IssuerInfo{}
	for _, issuer := range app.Issuers {
		info := admin.IssuerInfo{App: a.App, Issuer: issuer.URL, KeySet: issuer.KeySet, Audiences: issuer.Audiences, AudienceClaim: issuer.AudienceClaim}
		if i := slices.IndexFunc(stats, func(k keyset.Stats) bool { return k.URL == issuer.KeySet }); i >= 0 {
			if fetched := stats[i].Fetched; !fetched.IsZero() {
				info.FetchedMs = fetched.UnixMilli()
			}
			if err := stats[i].Failure; err != nil {
				info.Failure = err.Error()
			}
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// putIssuer handles admin.PutIssuer.
func (s *Service) putIssuer(ctx context.Context, p relay.Peer, a admin.PutIssuerArgs) ([]admin.IssuerInfo, error) {
	return s.putIssuerWithClaim(ctx, p, admin.PutIssuerWithClaimArgs{ID: a.ID, App: a.App, Issuer: a.Issuer, KeySet: a.KeySet, Audiences: a.Audiences})
}

// putIssuerWithClaim handles admin.PutIssuerWithClaim.
func (s *Service) putIssuerWithClaim(ctx context.Context, p relay.Peer, a admin.PutIssuerWithClaimArgs) ([]admin.IssuerInfo, error) {
	if len(a.Audiences) == 0 { // not a rule of the directory, whose log may have such issuers
		return nil, wire.Errorf(wire.CodeBadRequest, "issuer %.200q needs an audience, which tells the chat's tokens "+
			"from those of other services: pass --audience, or audiences in the API", a.Issuer)
	}
	issuer := directory.Issuer{URL: a.Issuer, KeySet: a.KeySet, Audiences: sortedSet(a.Audiences)}
	if a.AudienceClaim != "aud" {
		issuer.AudienceClaim = a.AudienceClaim
	}
	change := directory.Change{PutIssuer: directory.AppIssuer{App: a.App, Issuer: issuer}}
	if err := s.cfg.Directory.Change(ctx, a.ID, p.User, change); err != nil {
		return nil, err
	}
	return s.listIssuers(ctx, p, admin.IssuersArgs{App: a.App})
}

// deleteIssuer handles admin.DeleteIssuer.
func (s *Service) deleteIssuer(ctx context.Context, p relay.Peer, a admin.DeleteIssuerArgs) ([]admin.IssuerInfo, error) {
	change := directory.Change{DeleteIssuer: directory.AppIssuer{App: a.App, Issuer: directory.Issuer{URL: a.Issuer}}}
	if err := s.cfg.Directory.Change(ctx, a.ID, p.User, change); err != nil {
		return nil, err
	}
	return s.listIssuers(ctx, p, admin.IssuersArgs{App: a.App})
}
