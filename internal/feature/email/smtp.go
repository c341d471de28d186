package email

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/wneessen/go-mail/smtp"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/starling-im/starling/api/admin"
)

const (
	// maxConnections limits a node's connections to an app's relay. Microsoft 365 allows three per mailbox.
	maxConnections = 3
	// maxReplyBytes limits what a node reads on one connection, including the TLS handshake.
	maxReplyBytes = 256 << 10
)

// An smtpRelay is a relay's settings, and this node's state for it.
type smtpRelay struct {
	storedRelay
	site string

	slots   chan struct{} // a semaphore
	waiting atomic.Int32
	probing atomic.Pointer[context.CancelFunc] // ends the running probe
	token   atomic.Pointer[oauth2.Token]
}

func newRelay(site string, r storedRelay) *smtpRelay {
	return &smtpRelay{storedRelay: r, site: site, slots: make(chan struct{}, maxConnections)}
}

func (r *smtpRelay) host() string {
	host, _, _ := net.SplitHostPort(r.Relay) // prepare has checked it
	return host
}

func (r *smtpRelay) tlsConfig() *tls.Config {
	config := &tls.Config{ServerName: r.host()}
	if r.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(r.CA))
	}
	return config
}

// deliver sends a clean message on a connection of its own. Without a message, it stops before the recipient.
func (s *Service) deliver(ctx context.Context, app string, r *smtpRelay, m *Message) *failure {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	c := conversation{relay: r, message: m}
	err := s.converse(ctx, app, &c)
	if err == nil {
		return nil
	}
	if c.step == stepLogin { // the token may have been revoked
		r.token.Store(nil)
	}
	if ctx.Err() != nil {
		err = errTimeout
	}
	return newFailure(s.cfg.Cluster.Node, &c, err)
}

// A conversation is one connection to a relay.
type conversation struct {
	relay   *smtpRelay
	message *Message // nil for a probe
	step    step     // the one in progress
	client  *smtp.Client
}

func (s *Service) converse(ctx context.Context, app string, c *conversation) error {
	r := c.relay
	c.step = stepConnect
	if err := s.cfg.Gate.Check(); err != nil {
		return err
	}
	from, err := parseMailbox(r.From)
	if err != nil {
		return err
	}
	c.step = stepToken
	secret, err := r.secret(ctx, s.cfg.HTTP)
	if err != nil {
		return err
	}
	c.step = stepConnect
	conn, err := s.cfg.Dial(ctx, r.Relay, r.Security != admin.EmailPlainText)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	// Some relays refuse the name localhost, and a node's own name may not resolve.
	if err := c.open(limitedConn{conn, io.LimitReader(conn, maxReplyBytes)}, domainOf(from.Address)); err != nil {
		return err
	}
	if err := c.login(conn.RemoteAddr(), secret); err != nil {
		return err
	}
	c.step = stepSender
	if err := c.client.Mail("<" + from.Address + ">"); err != nil {
		return err
	}
	if c.message != nil {
		var data bytes.Buffer
		c.step = stepMessage
		if err := compose(&data, app, from, c.message, s.cfg.Cluster.Now()); err != nil {
			return err
		}
		if err := c.transmit(data.Bytes()); err != nil {
			return err
		}
	}
	// The relay has the mail. Waiting for its farewell could only delay the caller.
	_ = c.client.Text.PrintfLine("QUIT")
	return nil
}

type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c limitedConn) Read(p []byte) (int, error) { return c.limited.Read(p) }

// open greets the relay and starts TLS. It never falls back to plain text.
func (c *conversation) open(conn net.Conn, localName string) (err error) {
	r := c.relay
	if r.Security == admin.EmailTLS {
		c.step = stepTLS
		secure := tls.Client(conn, r.tlsConfig())
		if err := secure.Handshake(); err != nil {
			return err
		}
		conn = secure
	}
	c.step = stepGreeting
	c.client, err = smtp.NewClient(conn, r.host())
	if err != nil {
		return err
	}
	c.client.SkipSMTPUTF8(true) // all addresses and headers are ASCII, and the next server may lack it
	if err := c.client.Hello(localName); err != nil || r.Security != admin.EmailSTARTTLS {
		return err
	}
	c.step = stepTLS
	if offered, _ := c.client.Extension("STARTTLS"); !offered {
		return errors.New("it does not offer STARTTLS")
	}
	return c.client.StartTLS(r.tlsConfig())
}

func (c *conversation) login(peer net.Addr, secret string) error {
	r := c.relay
	if r.User == "" {
		return nil
	}
	c.step = stepLogin
	// The settings name a loopback address, but DNS or a proxy may have led elsewhere.
	if r.Security == admin.EmailPlainText && !isLoopback(peer.String()) {
		return errors.New("a password goes without TLS only to a loopback address")
	}
	_, offer := c.client.Extension("AUTH")
	switch offered := strings.Fields(strings.ToUpper(offer)); {
	case len(offered) == 0:
		return errors.New("it offers no login")
	case r.TokenURL != "":
		return c.client.Auth(smtp.XOAuth2Auth(r.User, secret))
	case slices.Contains(offered, "PLAIN"):
		return c.client.Auth(smtp.PlainAuth("", r.User, secret, r.host(), true))
	case slices.Contains(offered, "LOGIN"):
		return c.client.Auth(smtp.LoginAuth(r.User, secret, r.host(), true))
	}
	return errors.New("a password needs PLAIN or LOGIN, but it offers only " + offer)
}

func (c *conversation) transmit(data []byte) error {
	c.step = stepRecipient
	if err := c.client.Rcpt("<" + c.message.To + ">"); err != nil {
		return err
	}
	c.step = stepMessage
	w, err := c.client.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(data); err != nil {
		return err
	}
	return w.Close()
}

// secret returns the password or, for XOAUTH2, an access token.
func (r *smtpRelay) secret(ctx context.Context, client *http.Client) (string, error) {
	if r.TokenURL == "" {
		return r.Password, nil
	}
	if token := r.token.Load(); token.Valid() {
		return token.AccessToken, nil
	}
	token, err := r.tokenSource(context.WithValue(ctx, oauth2.HTTPClient, client)).Token()
	if err != nil {
		return "", err
	}
	r.token.Store(token)
	return token.AccessToken, nil
}

func (r *smtpRelay) tokenSource(ctx context.Context) oauth2.TokenSource {
	if r.RefreshToken == "" {
		config := clientcredentials.Config{
			ClientID: r.ClientID, ClientSecret: r.Password, TokenURL: r.TokenURL, Scopes: strings.Fields(r.Scope),
			AuthStyle: oauth2.AuthStyleInParams,
		}
		return config.TokenSource(ctx)
	}
	endpoint := oauth2.Endpoint{TokenURL: r.TokenURL, AuthStyle: oauth2.AuthStyleInParams}
	config := oauth2.Config{ClientID: r.ClientID, ClientSecret: r.Password, Endpoint: endpoint}
	return config.TokenSource(ctx, &oauth2.Token{RefreshToken: r.RefreshToken})
}
