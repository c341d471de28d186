package mesh

import (
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
)

// Errors for rejected peers and failed streams. Both ends of a connection get the specific reason
// if a TLS alert can convey it.
var (
	// ErrNoCertificate means that a required node certificate is missing.
	ErrNoCertificate = errors.New("mesh: no certificate")
	// ErrForeignCertificate means that a certificate was not signed by the cluster's CA.
	ErrForeignCertificate = errors.New("mesh: certificate signed by an unknown CA")
	// ErrExpired means that a certificate has expired.
	ErrExpired = errors.New("mesh: expired certificate")
	// ErrNotNode means that a certificate does not identify a node; it may be a client's.
	ErrNotNode = identity.ErrNotNode
	// ErrOtherCluster means that the peer belongs to another cluster.
	ErrOtherCluster = identity.ErrOtherCluster
	// ErrOtherRegion means that the region in a node's certificate differs from that of the signing
	// CA, or from the node's registered region.
	ErrOtherRegion = identity.ErrOtherRegion
	// ErrRevoked means that the peer's certificate has been revoked.
	ErrRevoked = errors.New("mesh: revoked node")
	// ErrNotMember means that the peer is not enrolled in the cluster, or was removed.
	ErrNotMember = errors.New("mesh: the node is not a member of this cluster")
	// ErrOtherKey means that the peer uses an enrolled node's ID with a different key.
	ErrOtherKey = errors.New("mesh: the node ID belongs to another node")
	// ErrForged means that gossip metadata does not match the registered key or region of the node
	// that it describes.
	ErrForged = errors.New("mesh: node metadata does not match the node's identity")
	// ErrOtherNode means that a certificate names a different node than expected, as when another
	// node answers a dial.
	ErrOtherNode = errors.New("mesh: connected to an unexpected node")
	// ErrSameNode means that the peer has this node's own ID, or that two processes run as one node.
	ErrSameNode = errors.New("mesh: duplicate node ID")
	// ErrNotDialler means that a link was dialed by the node of the pair that should accept it.
	ErrNotDialler = errors.New("mesh: link dialled by the wrong side")
	// ErrRefused means that the peer rejected this node's certificate without a specific reason.
	ErrRefused = errors.New("mesh: certificate refused")
	// ErrGossipKey means that gossip was encrypted with an unknown key, or that a key is invalid.
	ErrGossipKey = errors.New("mesh: gossip key mismatch")

	// ErrNoLink means that no link to the node came up before the context ended.
	ErrNoLink = errors.New("mesh: no link")
	// ErrNoWay means that there is no route to a node, either direct or through other nodes.
	ErrNoWay = errors.New("mesh: no route to the node")
	// ErrUnknownKind means that the peer has no handler for the stream's kind.
	ErrUnknownKind = errors.New("mesh: unknown stream kind")
	// ErrNewerVersion means that a stream header or gossip metadata has a newer format than its
	// receiver supports.
	ErrNewerVersion = errors.New("mesh: data format of a newer release")
	// ErrBadName means that a cluster, region or node name is not valid in a certificate.
	ErrBadName = identity.ErrBadName
)

// Codes that reset a stream.
const (
	resetClosed quic.StreamErrorCode = iota
	resetUnknownKind
	resetNewerVersion
	resetHeader
	resetNoRoute
)

// Codes that close a connection between nodes, besides those of package wire.
const (
	closeReplaced    quic.ApplicationErrorCode = 4000
	closeMoved       quic.ApplicationErrorCode = 4001
	closeNotDialler  quic.ApplicationErrorCode = 4002
	closeNotAdmitted quic.ApplicationErrorCode = 4003
	closeDuplicate   quic.ApplicationErrorCode = 4004
	closeContested   quic.ApplicationErrorCode = 4005
)

// TLS alerts (RFC 8446 §6.2) as QUIC reports them.
const (
	alertBadCertificate      quic.TransportErrorCode = 0x100 + 42
	alertExpired             quic.TransportErrorCode = 0x100 + 45
	alertUnknownCA           quic.TransportErrorCode = 0x100 + 48
	alertCertificateRequired quic.TransportErrorCode = 0x100 + 116
)

// wrapRejection wraps a connection error in the matching error of this package, if it was caused by
// a rejection.
func wrapRejection(err error) error {
	var transport *quic.TransportError
	var app *quic.ApplicationError
	var authority x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	var name error
	switch {
	case errors.As(err, &authority):
		name = ErrForeignCertificate
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		name = ErrExpired
	case errors.As(err, &app):
		switch {
		case app.Remote && app.ErrorCode == closeNotDialler:
			name = ErrNotDialler
		case app.Remote && app.ErrorCode == closeNotAdmitted:
			name = ErrRefused
		}
	case errors.As(err, &transport):
		switch transport.ErrorCode {
		case alertCertificateRequired:
			name = ErrNoCertificate
		case alertExpired:
			name = ErrExpired
		case alertUnknownCA:
			name = ErrForeignCertificate
		case alertBadCertificate:
			if transport.Remote {
				name = ErrRefused
			}
		}
	}
	if name == nil {
		return err
	}
	return fmt.Errorf("%w: %w", name, err)
}

// isRejection reports whether err is a rejection by either side, as opposed to a network failure.
func isRejection(err error) bool {
	for _, e := range []error{
		ErrNoCertificate, ErrForeignCertificate, ErrExpired, ErrNotNode, ErrOtherCluster,
		ErrOtherNode, ErrSameNode, ErrNotDialler, ErrRefused, ErrGossipKey,
		ErrOtherRegion, ErrRevoked, ErrNotMember, ErrOtherKey, ErrForged,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// streamError maps the peer's reset codes to this package's errors.
func streamError(err error) error {
	var reset *quic.StreamError
	if err == nil || !errors.As(err, &reset) || !reset.Remote {
		return err
	}
	switch reset.ErrorCode {
	case resetUnknownKind:
		return fmt.Errorf("%w: %w", ErrUnknownKind, err)
	case resetNoRoute:
		return fmt.Errorf("%w: %w", ErrNoWay, err)
	case resetNewerVersion:
		return fmt.Errorf("%w: %w", ErrNewerVersion, err)
	}
	return err
}
