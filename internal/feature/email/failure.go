package email

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/textproto"
	"regexp"
	"strings"

	"golang.org/x/oauth2"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/wire"
)

// A step is a part of a conversation. Those before stepRecipient are the same for all mails.
type step int

const (
	stepToken step = iota
	stepConnect
	stepGreeting
	stepTLS
	stepLogin
	stepSender
	stepRecipient
	stepMessage
)

var stepFailures = [...]string{
	stepToken: "no access token", stepConnect: "no connection", stepGreeting: "no SMTP greeting", stepTLS: "TLS failed",
	stepLogin: "the login failed", stepSender: "the sender was not accepted",
	stepRecipient: "the recipient was not accepted", stepMessage: "the mail was not accepted",
}

var errTimeout = errors.New("timed out")

// A failure is why a conversation has ended without success.
type failure struct {
	step      step
	code      int // of the relay's reply, or 0
	permanent bool
	text      string
}

func newFailure(node string, c *conversation, err error) *failure {
	f, detail := &failure{step: c.step}, err.Error()
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		f.code, f.permanent = reply.Code, isPermanent(c.step, reply)
		detail = fmt.Sprintf("%d %s", reply.Code, reply.Msg)
	}
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may quote a whole page
		detail = refusal.Response.Status + " " + refusal.ErrorCode + " " + refusal.ErrorDescription
	}
	if errors.Is(err, io.EOF) {
		detail = "it closed the connection"
	}
	if c.message != nil { // callers may log the error
		detail = strings.ReplaceAll(detail, c.message.To, "RECIPIENT")
	}
	f.text = fmt.Sprintf("relay %s, from node %s: %s: %.300s%s",
		c.relay.Relay, node, stepFailures[c.step], Line(detail), advice(c, f.code, err))
	return f
}

var (
	// aboutThisMail matches the enhanced status codes for a recipient's address or mailbox, and for a mail's size.
	aboutThisMail = regexp.MustCompile(`^5\.(1\.[0-6]|1\.10|2\.[1-3]|3\.4)\b`)
	// aboutAllMails matches replies that concern the sender or its account. Many relays send no enhanced code.
	aboutAllMails = regexp.MustCompile(`(?i)^5\.(1\.[78]|4\.5)\b|\brelay|authenticat|\bsend(er|ing)\b|not verified`)
)

// isPermanent reports whether a reply refuses this one mail. Relays also answer with 5xx if a login is missing,
// if they will not relay for this node (5.7.x), or if a daily quota is used up (5.4.5). Mails must outlast those.
func isPermanent(at step, reply *textproto.Error) bool {
	if at < stepRecipient || reply.Code < 500 || reply.Code == 530 {
		return false
	}
	if aboutThisMail.MatchString(reply.Msg) {
		return true
	}
	if aboutAllMails.MatchString(reply.Msg) {
		return false
	}
	return at == stepMessage || !strings.HasPrefix(reply.Msg, "5.7.")
}

// advice names the usual mistake behind an error.
func advice(c *conversation, code int, err error) string {
	_, notTLS := errors.AsType[tls.RecordHeaderError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case notTLS:
		return "; this port may need --security starttls"
	case untrusted:
		return "; use the name in its certificate, and --ca-file for a private authority"
	case c.step == stepGreeting && code == 0 && c.relay.Security != admin.EmailTLS:
		return "; this port may need --security tls"
	case c.step == stepConnect && err == errTimeout:
		return "; many hosting providers block outgoing SMTP ports"
	case errors.Is(err, hook.ErrNotAllowed):
		return "; for a relay, https means TLS"
	case code == 530 && c.relay.User == "":
		return "; it may need --user and --password-file"
	}
	return ""
}

// reason is a fixed phrase for the doctor.
func (f *failure) reason() string {
	if f.code == 0 {
		return stepFailures[f.step]
	}
	return fmt.Sprintf("%s (status %d)", stepFailures[f.step], f.code)
}

func (f *failure) wireError() *wire.Error {
	if f.permanent {
		return wire.Errorf(wire.CodeRejected, "%s", f.text)
	}
	return wire.Errorf(wire.CodeUnavailable, "%s", f.text).After(retryDelay)
}
