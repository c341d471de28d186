package tenant

import (
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
	"golang.org/x/net/publicsuffix"

	"github.com/starling-im/starling/wire"
)

var (
	// originParts captures the scheme, wildcard, host, port and remainder of an origin.
	originParts = regexp.MustCompile(`^([a-z][a-z0-9+.-]*)://(\*\.)?(\[[^\]]*\]|[^:/?#]*)(?::([^/?#]*))?(.*)$`)
	// nonOriginScheme matches schemes that no page has, and misspellings of http and https.
	nonOriginScheme = regexp.MustCompile(`^(wss?|ftp|[htps]{3,6})$`)
	hostName        = regexp.MustCompile(`^[a-z0-9_-]+(\.[a-z0-9_-]+)*\.?$`)
	// numericHost matches the hosts that browsers read as IPv4 addresses.
	numericHost  = regexp.MustCompile(`(^|\.)([0-9]+|0x[0-9a-f]*)\.?$`)
	defaultPorts = map[string]uint64{"http": 80, "https": 443}
)

// normalizeOrigins rewrites a comma-separated list of origins in the form that browsers
// send. It refuses an entry that no browser would send.
func normalizeOrigins(list string) (string, error) {
	if list == "" {
		return "", nil
	}
	var origins []string
	for entry := range strings.SplitSeq(list, ",") {
		origin, err := normalizeOrigin(strings.ToLower(strings.TrimSpace(entry)))
		if err != nil {
			return "", wire.Errorf(wire.CodeBadRequest, "invalid origin %.100q: %v", entry, err)
		}
		if !slices.Contains(origins, origin) {
			origins = append(origins, origin)
		}
	}
	return strings.Join(origins, ","), nil
}

func normalizeOrigin(entry string) (string, error) {
	parts := originParts.FindStringSubmatch(entry)
	switch {
	case entry == "*":
		return "", errors.New("to allow all origins, set an empty list")
	case entry == "null" || strings.HasPrefix(entry, "file:"):
		return "", errors.New("local files and sandboxed pages all have the origin null, which any site can claim: serve the page over http or an app scheme")
	case parts == nil:
		return "", errors.New("must be scheme://host[:port], such as https://app.example.org, https://*.example.org or capacitor://localhost")
	}
	scheme, wildcard, host, port, rest := parts[1], parts[2], parts[3], parts[4], parts[5]
	defaultPort, web := defaultPorts[scheme]
	switch {
	case !web && nonOriginScheme.MatchString(scheme):
		return "", errors.New("must have the scheme of the page: https, http, or that of a hybrid app, such as capacitor")
	case rest != "" && rest != "/":
		return "", errors.New("must not have a path, query or fragment")
	case strings.Contains(host+port, "*"):
		return "", errors.New("a wildcard must be the whole first label of a domain, as in https://*.example.org")
	}
	host, isIP, ok := normalizeHost(host, web)
	if !ok || isIP && wildcard != "" {
		return "", errors.New("the host must be a domain name, or an IP address without a wildcard")
	}
	if suffix, icann := publicsuffix.PublicSuffix(host); wildcard != "" && icann && suffix == host {
		return "", errors.New("a wildcard must not cover a whole top-level domain or public suffix")
	}
	origin := scheme + "://" + wildcard + host
	if port == "" {
		return origin, nil
	}
	switch n, err := strconv.ParseUint(port, 10, 16); {
	case err != nil || n == 0:
		return "", errors.New("the port must be between 1 and 65535")
	case n != defaultPort:
		origin += ":" + strconv.FormatUint(n, 10)
	}
	return origin, nil
}

// normalizeHost returns a host as browsers write it. web says that the scheme is http or https.
func normalizeHost(host string, web bool) (_ string, isIP, ok bool) {
	switch {
	case !web:
		return host, false, host == "." || hostName.MatchString(host) // Electron apps use app://.
	case strings.HasPrefix(host, "["):
		ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
		return "[" + ip.String() + "]", true, err == nil && ip.Is6() && !ip.Is4In6() && ip.Zone() == ""
	case strings.ContainsFunc(host, func(r rune) bool { return r > unicode.MaxASCII }):
		var err error
		if host, err = idna.Lookup.ToASCII(host); err != nil {
			return "", false, false
		}
	}
	if numericHost.MatchString(host) {
		_, err := netip.ParseAddr(host)
		return host, true, err == nil
	}
	return host, false, hostName.MatchString(host)
}
