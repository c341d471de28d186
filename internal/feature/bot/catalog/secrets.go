package catalog

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// endpoint is a URL that a bot calls, with its credential.
type endpoint struct {
	role   string // unique in a bot, and readable in a message
	url    string
	secret *string
	has    *bool
}

// endpoints returns the endpoints of b. It first copies the parts of b that they
// point into, so writing through them changes no other Bot.
func endpoints(b *admin.Bot) []endpoint {
	all := []endpoint{{"the model", b.URL, &b.Key, &b.HasKey}}
	if b.Fallback != nil {
		fallback := *b.Fallback
		b.Fallback = &fallback
		all = append(all, endpoint{"the fallback model", cmp.Or(fallback.URL, b.URL), &fallback.Key, &fallback.HasKey})
	}
	b.Tools = slices.Clone(b.Tools)
	for i := range b.Tools {
		if t := &b.Tools[i]; t.Type != admin.BotToolFunction {
			all = append(all, endpoint{fmt.Sprintf("tool %q", t.Name), t.URL, &t.Secret, &t.HasSecret})
		}
	}
	return all
}

// origin returns the scheme, host and port of a URL in a canonical form.
func origin(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return rawURL
	}
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	return u.Scheme + "://" + net.JoinHostPort(strings.ToLower(u.Hostname()), port)
}

// keepSecrets fills the empty credentials of b from old. A credential never follows
// its endpoint to another origin, or a caller could send it to a server of their
// own. The warnings name the credentials that were dropped for that reason.
func keepSecrets(b, old admin.Bot) (_ admin.Bot, warnings []string) {
	stored := endpoints(&old)
	for _, e := range endpoints(&b) {
		i := slices.IndexFunc(stored, func(s endpoint) bool { return s.role == e.role })
		switch {
		case *e.secret != "" || i < 0 || *stored[i].secret == "":
		case origin(e.url) == origin(stored[i].url):
			*e.secret = *stored[i].secret
		default:
			warnings = append(warnings, fmt.Sprintf("the stored key of %s was removed, because its server changed to %s", e.role, origin(e.url)))
		}
	}
	return b, warnings
}

// effective returns a stored bot as it is used: with its defaults, and with its
// key for a fallback model on the same server.
func effective(b admin.Bot) admin.Bot {
	b = b.WithDefaults()
	if f := b.Fallback; f != nil && f.Key == "" && origin(f.URL) == origin(b.URL) {
		f.Key = b.Key
	}
	for _, e := range endpoints(&b) {
		*e.has = *e.secret != ""
	}
	return b
}

// describe returns an effective bot without its credentials.
func describe(b admin.Bot) admin.BotInfo {
	for _, e := range endpoints(&b) {
		*e.secret = ""
	}
	return admin.BotInfo{Bot: b}
}
