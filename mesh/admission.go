package mesh

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/tls"
	"fmt"

	"github.com/starling-im/starling/identity"
)

// Admission is the allowlist and revocation list against which peer nodes are checked. The zero
// value admits every node that has a valid certificate.
type Admission struct {
	// Nodes holds the enrolled nodes by ID. If it is nil, enrollment is not checked.
	Nodes map[string]Admitted
	// Revoked is the set of IDs of nodes whose certificates are revoked.
	Revoked map[string]bool
	// FullMesh makes a site node link to every node instead of one hub, as release 0.3.0 requires.
	FullMesh bool
	// NoHubIn lists the regions that must not see a site node's traffic with other nodes. If that
	// leaves no hub, it implies FullMesh. Config.UplinkRegions overrides it.
	NoHubIn []string
}

// Admitted is the registered identity of an enrolled node.
type Admitted struct {
	Region string
	// Key is the node's public key, which stays the same across certificate renewals. If it is nil,
	// the key is not checked.
	Key *ecdsa.PublicKey
	// Site is true if Region is a site. The node's certificate must agree.
	Site bool
	// Addr is the registered address, which a site node dials until it learns a newer one.
	Addr string
}

// check returns an error unless a certificate with this name and key is admitted.
func (a *Admission) check(name identity.Name, key crypto.PublicKey) error {
	is, ok := a.Nodes[name.Node]
	switch {
	case a.Revoked[name.Node]:
		return fmt.Errorf("%w: %s", ErrRevoked, name.Node)
	case a.Nodes == nil && !name.Site:
		return nil
	case !ok:
		return fmt.Errorf("%w: %s", ErrNotMember, name.Node)
	case is.Region != name.Region:
		return fmt.Errorf("%w: node %s is registered in region %q, not in %q", ErrOtherRegion, name.Node, is.Region, name.Region)
	case is.Site != name.Site:
		return fmt.Errorf("%w: the certificate of %s and the directory disagree on whether %q is a site", ErrOtherRegion, name.Node, is.Region)
	case is.Key != nil && !is.Key.Equal(key):
		return fmt.Errorf("%w: %s presented a different key", ErrOtherKey, name.Node)
	}
	return nil
}

// checkMeta returns an error unless a node's gossip metadata can be trusted. ErrNotMember may be
// temporary, because gossip can arrive before the enrollment is known.
func (a *Admission) checkMeta(cluster, node string, announced meta) error {
	is, ok := a.Nodes[node]
	switch {
	case a.Revoked[node]:
		return fmt.Errorf("%w: %s", ErrRevoked, node)
	case a.Nodes == nil:
		return nil
	case !ok:
		return fmt.Errorf("%w: %s", ErrNotMember, node)
	case is.Region != announced.region:
		return fmt.Errorf("%w: node %s is registered in region %q, not in %q", ErrForged, node, is.Region, announced.region)
	case is.Key != nil && !announced.signedBy(cluster, node, is.Key):
		return fmt.Errorf("%w: the gossip metadata of %s at %s is not signed with its key", ErrForged, node, announced.addr)
	}
	return nil
}

// Admit replaces the list of enrolled and revoked nodes. It closes the links to nodes that are no
// longer admitted, and accepts nodes whose gossip arrived before their enrollment was known.
func (m *Mesh) Admit(a Admission) {
	if !a.FullMesh && m.lacksHub(&a) {
		a.FullMesh = true
		m.log.Warn("residency limits allow no region as this site's hub, so it connects to every node; uplink_regions overrides this")
	}
	m.table.listAdmitted(&a) // first, so that no site node is ever listed as an ordinary one
	old := m.admitted.Swap(&a)
	m.closeUnadmitted()
	m.table.reverify(func(id string, announced meta) error { return a.checkMeta(m.cfg.Cluster, id, announced) })
	if m.site {
		m.readmit(old, &a)
	}
}

// closeUnadmitted closes the links and carriers to nodes that are not admitted.
func (m *Mesh) closeUnadmitted() {
	for _, l := range m.table.links() {
		m.checkLink(l)
	}
	for _, c := range m.tunnels.carriers() {
		m.checkCarrier(c)
	}
}

func (m *Mesh) checkLink(l *link) {
	if l.shared != nil {
		return // see readmit
	}
	name, err := identity.NameOf(l.cert, m.cfg.Cluster)
	if err == nil {
		err = m.admitted.Load().check(name, l.cert.PublicKey)
	}
	if err != nil {
		m.reportRejection(l.addr(), err)
		_ = l.conn.CloseWithError(closeNotAdmitted, err.Error())
	} else if m.site && l.uplink != nil && (!m.isLeaf() || !m.allowsHub(name.Region)) {
		_ = l.conn.CloseWithError(closeMoved, "this hub is no longer allowed")
	}
}

func (m *Mesh) checkCarrier(c *carrier) {
	if err := m.admitted.Load().check(c.name, c.conn.ConnectionState().PeerCertificates[0].PublicKey); err != nil {
		m.reportRejection(c.conn.RemoteAddr(), err)
		_ = c.conn.Close()
	}
}

// Renew replaces this node's certificate for future handshakes. Existing links stay open.
func (m *Mesh) Renew(cert tls.Certificate) error {
	if err := m.cfg.checkCert(cert); err != nil {
		return err
	}
	m.cert.Store(&cert)
	signal(m.leaf.retry)
	return nil
}
