package catalog

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
)

// endpoint is a URL that a bot calls, with its credential.
type endpoint struct {
	role    string // unique in a bot, and readable in a message
	url     string
	secret  *string
	has     *bool
	request **admin.BotRequest // of a model; its headers are credentials too
}

// endpoints returns the endpoints of b. It first copies the parts of b that they
// point into, so writing through them changes no other Bot.
func endpoints(b *admin.Bot) []endpoint {
	all := []endpoint{{"the model", b.URL, &b.Key, &b.HasKey, &b.Request}}
	if b.Fallback != nil {
		fallback := *b.Fallback
		b.Fallback = &fallback
		all = append(all, endpoint{"the fallback model", cmp.Or(fallback.URL, b.URL), &fallback.Key, &fallback.HasKey, &fallback.Request})
	}
	b.Tools = slices.Clone(b.Tools)
	for i := range b.Tools {
		if t := &b.Tools[i]; t.Type != admin.BotToolFunction {
			all = append(all, endpoint{fmt.Sprintf("tool %q", t.Name), t.URL, &t.Secret, &t.HasSecret, nil})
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
		if i < 0 {
			continue
		}
		if origin(e.url) == origin(stored[i].url) {
			*e.secret = cmp.Or(*e.secret, *stored[i].secret)
			e.inheritHeaders(stored[i])
			continue
		}
		var dropped []string
		if *e.secret == "" && *stored[i].secret != "" {
			dropped = append(dropped, "key")
		}
		for _, name := range slices.Sorted(maps.Keys(stored[i].headers())) {
			if e.headers()[name] == "" {
				dropped = append(dropped, "header "+name)
			}
		}
		for _, what := range dropped {
			warnings = append(warnings, fmt.Sprintf("the stored %s of %s was removed, because its server changed to %.100s", what, e.role, origin(e.url)))
		}
	}
	return b, warnings
}

// withToolSecrets gives each HTTP tool without a secret a new one, because an endpoint cannot trust the
// asker in an unsigned call. It also returns those secrets, by the index of their tool.
func withToolSecrets(b admin.Bot) (_ admin.Bot, generated map[int]string) {
	b.Tools, generated = slices.Clone(b.Tools), map[int]string{}
	for i, t := range b.Tools {
		if cmp.Or(t.Type, admin.BotToolHTTP) == admin.BotToolHTTP && t.Secret == "" {
			key := make([]byte, 32)
			_, _ = rand.Read(key) // it never fails
			generated[i] = "whsec_" + base64.StdEncoding.EncodeToString(key)
			b.Tools[i].Secret = generated[i]
		}
	}
	return b, generated
}

// effective returns a stored bot as it is used: with its defaults, and with its
// key and headers for a fallback model on the same server.
func effective(b admin.Bot) admin.Bot {
	b = b.WithDefaults()
	if f := b.Fallback; f != nil && f.Key == "" && origin(f.URL) == origin(b.URL) {
		f.Key = b.Key
		all := endpoints(&b)
		all[1].inheritHeaders(all[0])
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
		e.editHeaders(func(headers map[string]string) {
			for name := range headers {
				headers[name] = ""
			}
		})
	}
	return admin.BotInfo{Bot: b}
}
