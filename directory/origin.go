package directory

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// maxOrigins bounds the origins of an app.
const maxOrigins = 16

// Takes reports whether the app accepts browser clients from a web origin. An app without Origins
// accepts all.
func (a App) Takes(origin string) bool { return a.Origins == "" || a.listsOrigin(origin) }

// listsOrigin reports whether origin matches an entry of a.Origins.
func (a App) listsOrigin(origin string) bool {
	origin = strings.ToLower(origin) // Safari writes the hosts of extensions in upper case
	for o := range strings.SplitSeq(a.Origins, ",") {
		if o == origin && o != "" || matchesWildcard(o, origin) {
			return true
		}
	}
	return false
}

// matchesWildcard reports whether pattern is scheme://*.domain[:port], and origin is a
// subdomain of that domain, at any depth, with the same scheme and port.
func matchesWildcard(pattern, origin string) bool {
	scheme, domain, ok := strings.Cut(pattern, "://*.")
	if !ok {
		return false
	}
	host, sameScheme := strings.CutPrefix(origin, scheme+"://")
	labels, sameDomain := strings.CutSuffix(host, "."+domain)
	return sameScheme && sameDomain && subdomainLabels.MatchString(labels)
}

var subdomainLabels = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*$`)

// customOrigin is an origin with any scheme. It is a pattern because all releases must
// accept the same origins.
var customOrigin = regexp.MustCompile(`^[a-z][a-z0-9+.-]*://(\*\.)?[a-z0-9._-]+(:[0-9]+)?$`)

// isAppOrigin reports whether an origin has the scheme of a hybrid app or a browser
// extension, as capacitor://localhost does. Since directory format 7.
func isAppOrigin(origin string) bool {
	return !strings.HasPrefix(origin, "https://") && !strings.HasPrefix(origin, "http://") && customOrigin.MatchString(origin)
}

func (a App) hasAppOrigin() bool {
	return slices.ContainsFunc(strings.Split(a.Origins, ","), isAppOrigin)
}

// HasPages reports whether a web origin matches an entry in the Origins of any app.
func (s *State) HasPages(origin string) bool {
	for _, a := range s.apps {
		if a.listsOrigin(origin) {
			return true
		}
	}
	return false
}

// checkOrigins requires the form that browsers send (RFC 6454), because origins are compared as
// text.
func checkOrigins(a App) *Refusal {
	if a.Origins == "" {
		return nil
	}
	all := strings.Split(a.Origins, ",")
	if len(all) > maxOrigins || len(a.Origins) > maxOrigins*nameBytes {
		return refuse(CodeTooMany, "app %q has %d origins in %d bytes, the limits are %d and %d", a.Name, len(all), len(a.Origins), maxOrigins, maxOrigins*nameBytes)
	}
	for _, o := range all {
		if isAppOrigin(o) {
			continue
		}
		u, err := url.Parse(o)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.Scheme+"://"+strings.ToLower(u.Host) != o ||
			u.Scheme == "https" && u.Port() == "443" || u.Scheme == "http" && u.Port() == "80" {
			return refuse(CodeBadRequest, "invalid origin %q: must have the form that browsers send, such as https://app.example.org or http://localhost:3000", o)
		}
	}
	return nil
}
