package directory

import (
	"cmp"
	"regexp"
	"slices"
)

// Issuer is an external identity provider whose tokens authenticate the users of an app.
type Issuer struct {
	App string `json:"-"` // the issuer's app; set only by State.Issuer and State.IssuerByClaims
	// URL must equal the iss claim of a token exactly.
	URL string `json:"issuer"`
	// KeySet is the URL of its public keys, in the form of RFC 7517.
	KeySet string `json:"jwks_uri,omitempty"`
	// Audiences lists the accepted audiences; a token must have one. An issuer without any, which
	// releases up to 0.7.0 could store, accepts no token.
	Audiences []string `json:"audiences,omitempty"`
	// AudienceClaim is the claim that holds a token's audiences; "" = aud. Since directory format 7.
	AudienceClaim string `json:"audience_claim,omitzero"`
}

// AppIssuer is an identity provider of one app. The issuer's URL identifies it.
type AppIssuer struct {
	App    string `json:"app"`
	Issuer Issuer `json:"issuer"` // for DeleteIssuer, set only URL
}

// needsFormat5 reports whether a has a field that older formats lack.
func (a App) needsFormat5() bool { return len(a.Issuers) > 0 }

func (a App) hasAudienceClaim() bool {
	return slices.ContainsFunc(a.Issuers, func(i Issuer) bool { return i.AudienceClaim != "" })
}

// Issuer returns the identity provider for a token with the given iss and aud claims. ok is false
// if none matches, or if the issuers of several apps do.
func (s *State) Issuer(iss string, audiences []string) (found Issuer, ok bool) {
	return s.IssuerByClaims(iss, func(name string) []string {
		if name != "aud" {
			return nil
		}
		return audiences
	})
}

// IssuerByClaims is like Issuer, but also finds issuers with an AudienceClaim. claim
// returns the values of one of the token's claims.
func (s *State) IssuerByClaims(iss string, claim func(name string) []string) (found Issuer, ok bool) {
	for _, i := range s.issuers[iss] {
		if !overlap(i.Audiences, claim(cmp.Or(i.AudienceClaim, "aud"))) {
			continue
		}
		if ok {
			return Issuer{}, false
		}
		found, ok = i, true
	}
	return found, ok
}

// KeySets returns the JWKS URLs of all issuers, sorted and without duplicates.
func (s *State) KeySets() (urls []string) {
	for _, list := range s.issuers {
		for _, i := range list {
			urls = append(urls, i.KeySet)
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

func (s *State) putIssuer(p AppIssuer) *Refusal {
	a, ok := s.apps[p.App]
	if !ok {
		return refuse(CodeNotFound, "app %q not found", p.App)
	}
	a.Issuers = slices.Clone(a.Issuers)
	if i := a.issuer(p.Issuer.URL); i >= 0 {
		a.Issuers[i] = p.Issuer
	} else {
		a.Issuers = append(a.Issuers, p.Issuer)
	}
	s.replaceApp(a)
	return nil
}

func (s *State) deleteIssuer(p AppIssuer) *Refusal {
	a := s.apps[p.App]
	i := a.issuer(p.Issuer.URL)
	if i < 0 || p.Issuer.KeySet != "" || len(p.Issuer.Audiences) > 0 || p.Issuer.AudienceClaim != "" {
		return refuse(CodeNotFound, "issuer %q not found in app %q", p.Issuer.URL, p.App)
	}
	a.Issuers = slices.Delete(slices.Clone(a.Issuers), i, i+1)
	s.replaceApp(a)
	return nil
}

// issuer returns the index of the app's issuer of that URL, -1 if there is none.
func (a App) issuer(iss string) int {
	return slices.IndexFunc(a.Issuers, func(i Issuer) bool { return i.URL == iss })
}

func (s *State) indexIssuers() {
	s.issuers = map[string][]Issuer{}
	for _, a := range s.apps {
		for _, i := range a.Issuers {
			i.App = a.Name
			s.issuers[i.URL] = append(s.issuers[i.URL], i)
		}
	}
}

// checkIssuers validates the issuers, and ensures that no two apps share an issuer and audience.
func (s *State) checkIssuers() *Refusal {
	type audience struct{ iss, aud string }
	apps := map[audience]string{}
	for _, a := range sortedValues(s.apps) {
		if len(a.Issuers) > maxIssuers {
			return refuse(CodeTooMany, "app %q has %d issuers, the limit is %d", a.Name, len(a.Issuers), maxIssuers)
		}
		if a.Name == SystemApp && len(a.Issuers) > 0 {
			return refuse(CodeBadRequest, "the system app %q cannot have issuers: its users are the cluster's operators", a.Name)
		}
		for at, i := range a.Issuers {
			if r := checkIssuer(i); r != nil {
				return r
			}
			if a.issuer(i.URL) != at {
				return refuse(CodeConflict, "duplicate issuer %q in app %q", i.URL, a.Name)
			}
			shared := len(i.Audiences) == 0 && slices.ContainsFunc(s.issuers[i.URL], func(other Issuer) bool { return other.App != a.Name })
			for _, aud := range i.Audiences {
				is := audience{i.URL, aud}
				shared = shared || apps[is] != "" && apps[is] != a.Name
				apps[is] = a.Name
			}
			if shared {
				return refuse(CodeConflict, "issuer %q of app %q is also used by another app: give each app its own audiences", i.URL, a.Name)
			}
		}
	}
	return nil
}

func checkIssuer(i Issuer) *Refusal {
	if r := first(checkName("issuer", i.URL, urlBytes), checkName("the key set URL", i.KeySet, urlBytes)); r != nil {
		return r
	}
	if !secureURL.MatchString(i.KeySet) {
		return refuse(CodeBadRequest, "invalid key set URL %q of issuer %q: must use https, or http with a loopback address", i.KeySet, i.URL)
	}
	if len(i.Audiences) > maxAudiences {
		return refuse(CodeTooMany, "issuer %q has %d audiences, the limit is %d", i.URL, len(i.Audiences), maxAudiences)
	}
	for _, aud := range i.Audiences {
		if r := checkName("audience", aud, urlBytes); r != nil {
			return r
		}
	}
	switch {
	case i.AudienceClaim == "":
		return nil
	case len(i.Audiences) == 0:
		return refuse(CodeBadRequest, "issuer %q has the audience claim %.40q but no audiences: list the accepted values", i.URL, i.AudienceClaim)
	}
	return checkName("the audience claim", i.AudienceClaim, nameBytes)
}

// secureURL matches HTTPS and loopback URLs, whose responses cannot be altered in transit. It is a
// pattern because all releases must refuse the same URLs.
var secureURL = regexp.MustCompile(`^(https://[^/?#@]+|http://(localhost|127\.0\.0\.1|\[::1\])(:[0-9]+)?)(/|$)`)

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
