package pki

import (
	"net"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// sign issues a certificate to a registered node. If the directory has the node's key,
// the request must be for that key.
func (m *Manager) sign(id string, csr []byte) (chain []byte, err error) {
	key, err := identity.ParseSigningRequest(csr)
	if err != nil {
		return nil, badRequest(err)
	}
	state := m.cluster.State()
	if state.IsRevoked(id) {
		return nil, wire.Errorf(wire.CodeRevoked, "node %q was revoked", id)
	}
	node, ok := state.Node(id)
	authority := m.authorities.get(node.Region)
	if !ok || authority == nil || authority.Site() != state.IsSite(node.Region) {
		return nil, m.notSigner(node.Region)
	}
	if registered := decodePublicKey(node.Key); registered != nil && !registered.Equal(key) {
		return nil, wire.Errorf(wire.CodeForbidden, "node %q is registered with another key", id)
	}
	now, err := m.signingTime()
	if err != nil {
		return nil, err
	}
	life, _ := time.ParseDuration(m.cfg.CertLife) // validated with the configuration
	chain, err = authority.Sign(identity.Request{Node: id, Region: node.Region, Hosts: certificateHosts(node.Addr), Key: key, Life: life}, now)
	if err != nil {
		return nil, err
	}
	m.log.Info("audit: signed a certificate", "peer", id, "region", node.Region, "lifetime", m.cfg.CertLife)
	return chain, nil
}

func (m *Manager) notSigner(region string) error {
	return wire.Errorf(wire.CodeNotFound, "node %s is not a certificate signer for region %q", m.cluster.Node, region)
}

// certificateHosts returns the host of addr, if it has one.
func certificateHosts(addr string) []string {
	host, _, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return nil
	}
	return []string{host}
}

// connectedSigners returns the other nodes that sign for some region and can be called now.
func (m *Manager) connectedSigners() (ids []string) {
	for _, n := range m.cluster.State().Nodes() {
		otherSite := n.Region != m.cluster.Region && m.cluster.State().IsSite(n.Region)
		if n.Signer && !otherSite && n.ID != m.cluster.Node && m.cfg.Peers.Connected(n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// trySigners calls each signer in turn until one answers. It skips those that are
// unavailable or do not sign for the region; any other refusal is final.
func trySigners(signers []string, call func(signer string) ([]byte, error)) ([]byte, error) {
	var err error = wire.Errorf(wire.CodeUnavailable, "no node that signs certificates is reachable")
	for _, signer := range signers {
		var answer []byte
		if answer, err = call(signer); err == nil {
			return answer, nil
		}
		if code := wire.Code(err); code != wire.CodeUnavailable && code != wire.CodeNotFound {
			break
		}
	}
	return nil, err
}
