package hook

import (
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/filter/wordfilter"
)

// Filter rejects or masks the words and links that an app lists. Its cost is
// linear in the text and does not depend on the size of the list.
type Filter struct {
	list *wordfilter.Filter
	mask bool
}

const (
	// AnyLink, as an entry in a filter's domain list, matches every link.
	AnyLink = "*"
	// Except, as a prefix of a listed word or domain, exempts it from the filter's other entries.
	Except = "!"
)

// NewFilter returns the Filter that a hook describes.
func NewFilter(h directory.Hook) *Filter {
	return &Filter{list: wordfilter.New(h.Words, h.Domains), mask: h.Mask}
}

// Apply returns text with the listed words and links masked. If there is a match and the filter
// rejects instead of masking, ok is false.
func (f *Filter) Apply(text string) (clean string, ok bool) {
	clean, found := f.list.Mask(text)
	if found && !f.mask {
		return "", false
	}
	return clean, true
}
