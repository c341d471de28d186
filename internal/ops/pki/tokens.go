package pki

import (
	"context"
	"errors"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxTokenLife limits the lifetime of a single-use join token.
	maxTokenLife = 7 * 24 * time.Hour
	// maxReusableTokenLife limits that of a token for any number of nodes. Where machines
	// are replaced automatically, no operator is there to create another token.
	maxReusableTokenLife = 5 * 366 * 24 * time.Hour
)

func (m *Manager) listTokens() []admin.TokenInfo {
	tokens := []admin.TokenInfo{}
	for _, t := range m.cluster.State().Tokens() {
		tokens = append(tokens, admin.TokenInfo{ID: t.ID, Region: t.Region, Signer: t.Signer, Many: t.Many, Expires: t.Expires, Node: t.Node})
	}
	return tokens
}

// tokenLife validates the requested lifetime of a join token.
func tokenLife(seconds int64, many bool) (time.Duration, error) {
	limit := maxTokenLife
	if many {
		limit = maxReusableTokenLife
	}
	if seconds < 1 || seconds > int64(limit/time.Second) {
		return 0, wire.Errorf(wire.CodeBadRequest, "invalid token lifetime of %d seconds: must be between one second and one week (five years with --many)", seconds)
	}
	return time.Duration(seconds) * time.Second, nil
}

func (m *Manager) createToken(ctx context.Context, p relay.Peer, args admin.CreateJoinTokenArgs) (admin.TokenInfo, error) {
	life, err := tokenLife(args.Seconds, args.Many)
	if err != nil {
		return admin.TokenInfo{}, err
	}
	if !m.regionExists(ctx, args.Region) {
		return admin.TokenInfo{}, wire.Errorf(wire.CodeNotFound, "the cluster has no region %q; edge-node cluster region adds one", args.Region)
	}
	token := identity.NewToken(m.cfg.ClusterName, args.Region, identity.PinOf(m.Root()))
	now := m.cluster.Now()
	stored := directory.Token{
		ID: token.ID, Region: args.Region, Hash: token.Hash(), Signer: args.Signer, Many: args.Many,
		Made: now.UnixMilli(), Expires: now.Add(life).UnixMilli(),
	}
	err = m.cfg.Directory.Change(ctx, args.ID, p.User, directory.Change{PutToken: stored})
	if errors.Is(err, dirsync.ErrRepeatedID) {
		return admin.TokenInfo{}, wire.Errorf(wire.CodeConflict, "a token for region %q was created, but the response with the token was lost: delete the unused token from the list and create another", args.Region)
	}
	if err != nil {
		return admin.TokenInfo{}, err
	}
	m.log.Warn("audit: created a join token", "token", token.ID, "region", args.Region, "signer", args.Signer, "many", args.Many, "lifetime", life.String(), "by", p.User)
	return admin.TokenInfo{Token: token.String(), ID: token.ID, Region: args.Region, Signer: args.Signer, Many: args.Many, Expires: stored.Expires}, nil
}

func (m *Manager) deleteToken(ctx context.Context, p relay.Peer, args admin.DeleteJoinTokenArgs) ([]admin.TokenInfo, error) {
	if err := m.cfg.Directory.Change(ctx, args.ID, p.User, directory.Change{DeleteToken: args.Token}); err != nil {
		return nil, err
	}
	return m.listTokens(), nil
}

// verifyToken returns the stored token whose secret the request presents. The directory
// checks expiry and reuse when it applies the join.
func (m *Manager) verifyToken(req admin.Enrollment) (directory.Token, error) {
	presented, err := identity.ParseToken(req.Token)
	if err != nil {
		return directory.Token{}, badRequest(err)
	}
	token, ok := m.cluster.State().Token(presented.ID)
	if !ok || !identity.Proves(presented.Secret, token.Hash) {
		return directory.Token{}, wire.Errorf(wire.CodeJoinForged, "this cluster did not issue the token, or has deleted it")
	}
	if token.Region != req.Region {
		return directory.Token{}, wire.Errorf(wire.CodeJoinRegion, "the join token is for region %q, not for %q", token.Region, req.Region)
	}
	return token, nil
}
