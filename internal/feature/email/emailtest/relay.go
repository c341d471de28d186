// Package emailtest has a fake SMTP relay for tests. It needs no socket, so it works in a synctest bubble.
package emailtest

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// The relay's name and the login that it requires. Token is the access token for XOAUTH2.
const (
	Host     = "smtp.test"
	User     = "chat"
	Password = "the password of the relay"
	Token    = "the-access-token"
)

// A Mail is what the relay has accepted.
type Mail struct {
	// From and To are those of the envelope.
	From, To string
	// Subject and Text are decoded. ID is the Message-ID.
	Subject, Text, ID string
	Header            mail.Header
	Raw               string
	// Relay is the address that was dialed, and Mechanism that of the login.
	Relay, Mechanism string
	At               time.Time
}

// A Relay accepts mails after STARTTLS, or TLS on port 465, and a login. Its zero value is ready to use.
type Relay struct {
	// Mechanisms replaces the offer "PLAIN LOGIN XOAUTH2". NoSTARTTLS withholds that extension.
	// Set them before the first connection.
	Mechanisms string
	NoSTARTTLS bool

	mu      sync.Mutex
	mails   []Mail
	dials   int
	down    bool
	replies map[string]string // by recipient
}

// Settings returns those with which an app uses a Relay.
func Settings() admin.EmailSettings {
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate().Certificate[0]})
	return admin.EmailSettings{
		Relay: Host + ":587", CA: string(ca), User: User, Password: Password,
		From: "Chat <chat@example.com>", URL: "https://chat.example.com",
	}
}

var certificate = sync.OnceValue(func() tls.Certificate {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{Host, "*." + Host},
		NotBefore: time.Unix(0, 0), NotAfter: time.Unix(0, 0).AddDate(200, 0, 0),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		panic(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}
})

// Dial connects to the relay, whatever the address is. It fits testhook.Hooks.DialMail.
func (r *Relay) Dial(_ context.Context, addr string, _ bool) (net.Conn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dials++
	if r.down {
		return nil, errors.New("connection refused")
	}
	client, server := net.Pipe()
	go r.Serve(server, addr)
	return client, nil
}

// SetDown begins or ends an outage, in which Dial fails.
func (r *Relay) SetDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = down
}

// Refuse makes the relay refuse a recipient for good.
func (r *Relay) Refuse(address string) { r.Reply(address, "550 5.1.1 <"+address+">: no such user") }

// Reply sets the relay's reply to a recipient; "" accepts it again.
func (r *Relay) Reply(address, reply string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.replies == nil {
		r.replies = map[string]string{}
	}
	r.replies[address] = reply
}

// Dials returns the number of calls of Dial.
func (r *Relay) Dials() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.dials
}

// Mails returns the accepted mails, oldest first.
func (r *Relay) Mails() []Mail {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.mails)
}

// To returns the accepted mails to an address, oldest first.
func (r *Relay) To(address string) []Mail {
	return slices.DeleteFunc(r.Mails(), func(m Mail) bool { return m.To != address })
}

// Clear forgets the accepted mails.
func (r *Relay) Clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mails = nil
}

func (r *Relay) replyTo(address string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.replies[address]
}

// accept completes m from the data of a mail, and keeps it.
func (r *Relay) accept(m Mail, data []byte) error {
	parsed, err := mail.ReadMessage(bytes.NewReader(data))
	if err != nil {
		return err
	}
	text, err := io.ReadAll(quotedprintable.NewReader(parsed.Body))
	if err != nil {
		return err
	}
	m.Subject, err = new(mime.WordDecoder).DecodeHeader(parsed.Header.Get("Subject"))
	if err != nil {
		return err
	}
	m.Text, m.ID, m.Header = string(text), parsed.Header.Get("Message-ID"), parsed.Header
	m.Raw, m.At = string(data), time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mails = append(r.mails, m)
	return nil
}
