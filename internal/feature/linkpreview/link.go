package linkpreview

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/wire"
)

const maxLinkBytes = 2048

// parseLink returns the URL to fetch for a link as a user wrote it.
func parseLink(link string) (*url.URL, error) {
	if len(link) > maxLinkBytes {
		return nil, wire.TooLarge("the link", uint64(len(link)), maxLinkBytes)
	}
	if strings.HasPrefix(strings.ToLower(link), "www.") {
		link = "https://" + link
	}
	link, _, _ = strings.Cut(link, "#")
	if hook.ValidateURL(link) != nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid link: must be an http or https URL without a user or password")
	}
	return url.Parse(link)
}

// continuesLink matches text that makes the link before it a longer one.
var continuesLink = regexp.MustCompile(`^[-._~:/?#@&=%+]*[a-zA-Z0-9]`)

// hasLink reports whether text contains link, other than as the start of a longer link. Clients
// decide where a link ends among punctuation.
func hasLink(text, link string) bool {
	for {
		_, rest, found := strings.Cut(text, link)
		if !found || !continuesLink.MatchString(rest) {
			return found
		}
		text = rest
	}
}
