package email

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	netmail "net/mail"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/wneessen/go-mail"
	"golang.org/x/net/idna"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

const (
	// MaxTextBytes limits Message.Text.
	MaxTextBytes = 32 << 10
	// maxSubjectRunes is where a subject is cut. It keeps its header below the 998 bytes of a line.
	maxSubjectRunes = 200
	// maxMailboxBytes limits an address with its name. The other two are the limits of RFC 5321.
	maxMailboxBytes, maxAddressBytes, maxLocalPartBytes = 400, 254, 64
	// encodedWordRunes fit into the 75 bytes of an encoded word.
	encodedWordRunes = 11
)

// A Message is a plain-text mail to one recipient.
type Message = peerop.Mail

var (
	localPart = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+(\\.[A-Za-z0-9!#$%&'*+/=?^_`{|}~-]+)*$")
	domain    = regexp.MustCompile(`^([a-z0-9-]{1,63}\.)+[a-z][a-z0-9-]{0,62}$`)
	// unsubscribeURL has only printable ASCII, no angle brackets, and fits into one line of a header.
	unsubscribeURL = regexp.MustCompile(`^https://[!-;=?-~]{1,950}$`)
)

// ParseAddress returns the address in "ann@example.com" or "Ann <ann@example.com>", in lower case and with
// its domain in ASCII. It refuses a local part that needs quotes or is not ASCII, which many relays do too.
func ParseAddress(text string) (string, error) {
	mailbox, err := parseMailbox(text)
	if err != nil {
		return "", err
	}
	return mailbox.Address, nil
}

func parseMailbox(text string) (*netmail.Address, error) {
	malformed := invalid("invalid email address %.100q: must be like name@example.com", text)
	text = strings.TrimSpace(text)
	if len(text) > maxMailboxBytes || strings.ContainsFunc(text, unicode.IsControl) {
		return nil, malformed
	}
	mailbox, err := netmail.ParseAddress(text)
	if err != nil {
		return nil, malformed
	}
	local, host, _ := strings.Cut(mailbox.Address, "@")
	// Some servers decode an encoded word in an address, and would deliver to another one.
	if !localPart.MatchString(local) || len(local) > maxLocalPartBytes || strings.Contains(local, "=?") {
		return nil, malformed
	}
	host, err = idna.Lookup.ToASCII(host)
	address := strings.ToLower(local) + "@" + host
	if err != nil || !domain.MatchString(host) || len(address) > maxAddressBytes {
		return nil, malformed
	}
	return &netmail.Address{Name: Line(mailbox.Name), Address: address}, nil
}

// Line returns a name as one line, so that it cannot pose as another part of a mail.
func Line(text string) string { return strings.Join(strings.Fields(plainText(text)), " ") }

// plainText has only \n as a line break, and nothing that controls a terminal or reverses the text after it.
func plainText(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\n', r == '\r', r == '\u0085', r == '\u2028', r == '\u2029':
			return '\n'
		case unicode.IsControl(r) && r != '\t', r >= '\u202a' && r <= '\u202e', r >= '\u2066' && r <= '\u2069':
			return -1
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

// clean checks a message, and makes its fields safe for their places.
func clean(m *Message) (err error) {
	if len(m.Text) > MaxTextBytes {
		return wire.TooLarge("the text of the mail", uint64(len(m.Text)), MaxTextBytes)
	}
	if m.Unsubscribe != "" && !unsubscribeURL.MatchString(m.Unsubscribe) {
		return invalid("invalid link to unsubscribe: must be an https URL of at most 950 bytes")
	}
	m.Subject, m.Text = Line(m.Subject), plainText(m.Text)
	if subject := []rune(m.Subject); len(subject) > maxSubjectRunes {
		m.Subject = string(subject[:maxSubjectRunes-1]) + "…"
	}
	m.To, err = ParseAddress(m.To)
	return err
}

// compose writes a clean message in the format of RFC 5322.
func compose(w io.Writer, app string, from *netmail.Address, m *Message, now time.Time) error {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	msg.FromMailAddress(from)
	if err := msg.To(m.To); err != nil {
		return err
	}
	msg.Subject(encodeLookalike(m.Subject))
	msg.SetDateWithValue(now)
	// The hash keeps the caller's ID, which may name a user or a room, out of the header.
	id := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", app, m.To, cmp.Or(m.ID, rand.Text())))
	msg.SetMessageIDWithValue(fmt.Sprintf("%x@%s", id[:16], domainOf(from.Address)))
	// These two stop out-of-office replies, which would quote a secret.
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetGenHeader("X-Auto-Response-Suppress", "OOF, AutoReply")
	if m.Unsubscribe != "" {
		msg.SetGenHeaderPreformatted(mail.HeaderListUnsubscribe, "<"+m.Unsubscribe+">")
		msg.SetListUnsubscribePost()
	}
	msg.SetBodyString(mail.TypeTextPlain, m.Text)
	_, err := msg.WriteTo(w)
	return err
}

func domainOf(address string) string { return address[strings.IndexByte(address, '@')+1:] }

// encodeLookalike encodes a subject that seems to contain an encoded word (RFC 2047). The library leaves ASCII
// as it is, so a mail program would decode that word, even into a line break.
func encodeLookalike(subject string) string {
	if !strings.Contains(subject, "=?") {
		return subject
	}
	var words []string
	for chunk := range slices.Chunk([]rune(subject), encodedWordRunes) {
		words = append(words, "=?UTF-8?b?"+base64.StdEncoding.EncodeToString([]byte(string(chunk)))+"?=")
	}
	return strings.Join(words, " ")
}

// printMail shows a clean message in a terminal. It writes once, because several nodes may share w.
func printMail(w io.Writer, app string, m *Message) error {
	text := fmt.Sprintf("To: %s\nSubject: %s\n", m.To, m.Subject)
	if m.Unsubscribe != "" {
		text += "List-Unsubscribe: <" + m.Unsubscribe + ">\n"
	}
	text += "\n" + strings.TrimRight(m.Text, "\n")
	text = strings.ReplaceAll(text, "\n", "\n  | ")
	_, err := fmt.Fprintf(w, "Mail of app %s, which has no relay:\n  | %s\n", app, text)
	return err
}
