package mesh

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

const (
	// maxEnrollRequest limits an unauthenticated enrollment request: a token and a signing request.
	// maxEnrollResponse limits the response, which contains the directory and may have been
	// forwarded over a link. Both are in bytes.
	maxEnrollRequest  = 16 << 10
	maxEnrollResponse = wire.NodeFrame
	// enrollTimeout limits the arrival and handling of a request. Its response gets enrollPerByte
	// more for each byte, because only the holder of a token gets a long one.
	enrollTimeout, enrollPerByte = 8 * time.Second, time.Millisecond
)

// withRoot returns this node's certificate chain including the root, for a peer that has only the
// root's pin.
func (m *Mesh) withRoot() *tls.Certificate {
	cert := *m.cert.Load()
	cert.Certificate = append(slices.Clone(cert.Certificate), m.cfg.Credentials.Root.Raw)
	return &cert
}

// serveEnroll serves one enrollment request over QUIC.
func (m *Mesh) serveEnroll(ctx context.Context, conn *quic.Conn) {
	defer context.AfterFunc(ctx, func() { _ = conn.CloseWithError(wire.CloseNormal, "") })()
	ctx, cancel := context.WithTimeout(ctx, enrollTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	s, err := conn.AcceptStream(ctx)
	if err == nil {
		_ = s.SetDeadline(deadline)
		var request []byte
		if request, err = readAll(s, maxEnrollRequest); err == nil {
			response := m.cfg.Enroll(ctx, conn.RemoteAddr(), request)
			deadline = deadline.Add(time.Duration(len(response)) * enrollPerByte)
			_ = s.SetDeadline(deadline)
			_, err = s.Write(response)
			_ = s.Close()
		}
	}
	if err != nil {
		m.log.Debug("could not answer an enrollment request", "remote", conn.RemoteAddr().String(), "err", err)
		_ = conn.CloseWithError(wire.CloseProtocol, "")
		return
	}
	select { // the requester closes once it has the response
	case <-conn.Context().Done():
	case <-time.After(time.Until(deadline)):
	}
	_ = conn.CloseWithError(wire.CloseNormal, "")
}

// readAll reads an enrollment request or response of at most limit bytes.
func readAll(s io.Reader, limit int) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(s, int64(limit)+1))
	if err == nil && len(b) > limit {
		err = wire.TooLarge("the enrollment message", 0, uint64(limit))
	}
	return b, err
}

// serveEnrollTCP serves one enrollment request over TCP.
func (m *Mesh) serveEnrollTCP(conn *tls.Conn) {
	defer conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), enrollTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	request, err := readAll(conn, maxEnrollRequest)
	if err == nil {
		response := m.cfg.Enroll(ctx, conn.RemoteAddr(), request)
		_ = conn.SetDeadline(deadline.Add(time.Duration(len(response)) * enrollPerByte))
		_, err = conn.Write(response)
	}
	if err != nil {
		m.log.Debug("could not answer an enrollment request", "remote", conn.RemoteAddr().String(), "err", err)
	}
}

// Question holds the arguments of [Enroll]: an encoded Request to join a cluster, and the address
// of the node to send it to. The requester needs no certificate, only the cluster's name and the
// Pin (hash) of its root.
type Question struct {
	Addr, Cluster string
	Pin           identity.Pin
	Request       []byte
	// Conn is the UDP socket to use; nil disables UDP. DialTCP is the fallback if UDP is blocked;
	// nil disables TCP.
	Conn    net.PacketConn
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	// Region is the region that the requester joins. The request may hold a join token, so it is not
	// sent to a node of any other site.
	Region string
	// transport, if set, is an existing QUIC transport to use instead of Conn.
	transport *quic.Transport
	// now, if set, replaces the system clock.
	now time.Time
	// noDNS is passed to the resolver.
	noDNS bool
}

// EnrollAgain is like [Enroll], but uses this node's socket, cluster name and root. It lets a node
// whose certificate has expired, and which therefore has no links, request a new one.
func (m *Mesh) EnrollAgain(ctx context.Context, addr string, request []byte) ([]byte, error) {
	q := Question{
		Addr: addr, Cluster: m.cfg.Cluster, Pin: identity.PinOf(m.cfg.Credentials.Root), Request: request,
		DialTCP: m.cfg.DialTCP, Region: m.cfg.Region, transport: m.transport, now: m.cfg.Now(), noDNS: m.resolver.noDNS,
	}
	if m.cfg.TCPOnly {
		q.transport = nil
	}
	return Enroll(ctx, q)
}

// progressReader fails only if nothing arrives for a long time.
type progressReader struct{ s *quic.Stream }

func (r progressReader) Read(b []byte) (int, error) {
	_ = r.s.SetReadDeadline(time.Now().Add(2 * slowTimeout))
	return r.s.Read(b)
}

// Enroll sends an enrollment request to q.Addr and returns the response. It verifies that the
// responder is a node of the cluster, and returns identity.ErrPin if the root does not match q.Pin.
// It falls back to TCP only if the request was not sent over UDP, because a token works once.
func Enroll(ctx context.Context, q Question) ([]byte, error) {
	answer, sent, err := q.overUDP(ctx)
	if err != nil && !sent && q.DialTCP != nil && !errors.Is(err, identity.ErrPin) && !isRejection(wrapRejection(err)) {
		var tcpErr error
		if answer, tcpErr = q.overTCP(ctx); tcpErr == nil {
			return answer, nil
		}
		err = errors.Join(err, fmt.Errorf("over TCP: %w", tcpErr))
	}
	if err != nil {
		return nil, fmt.Errorf("mesh: %s: %w", q.Addr, wrapRejection(err))
	}
	return answer, nil
}

func (q Question) tls() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{alpnEnroll}, ServerName: identity.ServerName(q.Cluster),
		InsecureSkipVerify: true, // VerifyConnection verifies against the pinned root
		VerifyConnection: func(s tls.ConnectionState) error {
			name, err := identity.Verify(s.PeerCertificates, q.Cluster, q.Pin, cmp.Or(q.now, time.Now()))
			if err == nil && name.Site && name.Region != q.Region {
				return fmt.Errorf("%w: %s admits only nodes of the site %q; join through another node", ErrOtherRegion, name.Node, name.Region)
			}
			return err
		},
	}
}

// overUDP sends the request over QUIC. sent reports whether the peer may have received it.
func (q Question) overUDP(ctx context.Context) (answer []byte, sent bool, err error) {
	transport := q.transport
	switch {
	case transport != nil:
	case q.Conn == nil:
		return nil, false, errors.New("UDP was not tried")
	default:
		transport = &quic.Transport{Conn: q.Conn}
		defer transport.Close()
	}
	to, err := (&resolver{extra: dialTimeout, noDNS: q.noDNS}).resolve(ctx, q.Addr)
	if err != nil {
		return nil, false, err
	}
	c, err := transport.Dial(ctx, to, q.tls(), dialConfig())
	if err != nil {
		return nil, false, err
	}
	defer c.CloseWithError(wire.CloseNormal, "")
	s, err := c.OpenStreamSync(ctx)
	if err != nil {
		return nil, false, err
	}
	defer context.AfterFunc(ctx, func() { _ = c.CloseWithError(wire.CloseNormal, "") })()
	_ = s.SetWriteDeadline(time.Now().Add(slowTimeout))
	if _, err := s.Write(q.Request); err != nil {
		return nil, true, err
	}
	_ = s.Close()
	answer, err = readAll(progressReader{s}, maxEnrollResponse)
	return answer, true, err
}

func (q Question) overTCP(ctx context.Context) ([]byte, error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := q.DialTCP(dialing, q.Addr)
	if err != nil {
		return nil, err
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	c := tls.Client(timeoutConn{raw, 0}, q.tls())
	if _, err := c.Write(q.Request); err != nil {
		return nil, err
	}
	if err := c.CloseWrite(); err != nil {
		return nil, err
	}
	return readAll(c, maxEnrollResponse)
}
