package directory

import (
	"net/url"
	"strings"
)

// maxOrigins bounds the origins of an app.
const maxOrigins = 16

// Takes reports whether web pages of an origin may come in as those of the app.
func (a App) Takes(origin string) bool { return a.Origins == "" || a.names(origin) }

// names reports whether the app names an origin among those of its pages.
func (a App) names(origin string) bool {
	for o := range strings.SplitSeq(a.Origins, ",") {
		if o == origin && o != "" {
			return true
		}
	}
	return false
}

// HasPages reports whether an app names an origin among those of its pages.
func (s *State) HasPages(origin string) bool {
	for _, a := range s.apps {
		if a.names(origin) {
			return true
		}
	}
	return false
}

// checkOrigins takes origins as browsers write them (RFC 6454), for they are compared as text.
func checkOrigins(a App) *Refusal {
	if a.Origins == "" {
		return nil
	}
	all := strings.Split(a.Origins, ",")
	if len(all) > maxOrigins || len(a.Origins) > maxOrigins*nameBytes {
		return refuse(CodeTooMany, "app %q has %d origins in %d bytes, the limits are %d and %d", a.Name, len(all), len(a.Origins), maxOrigins, maxOrigins*nameBytes)
	}
	for _, o := range all {
		u, err := url.Parse(o)
		if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.Scheme+"://"+strings.ToLower(u.Host) != o ||
			u.Scheme == "https" && u.Port() == "443" || u.Scheme == "http" && u.Port() == "80" {
			return refuse(CodeBadRequest, "invalid origin %q: must have the form that browsers send, such as https://app.example.org or http://localhost:3000", o)
		}
	}
	return nil
}
