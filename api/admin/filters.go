package admin

import "github.com/starling-im/starling/wire"

// FilterEntriesArgs are the arguments of FilterEntries.
type FilterEntriesArgs struct {
	App  string `arg:"app"`
	Name string
	// Skip is the number of words and domains on the previous pages.
	Skip uint32 `arg:"optional"`
}

// FilterPage is the result of FilterEntries. All words come before the domains.
type FilterPage struct {
	Words   []string `json:"words,omitempty"`
	Domains []string `json:"domains,omitempty"`
	More    bool     `json:"more,omitzero"`
	// Version differs between two pages if the list was replaced in between.
	Version string `json:"version,omitempty"`
}

// FilterEntries returns a page of a filter's entries. Hooks omits those of a stored filter.
var FilterEntries = Define[FilterEntriesArgs, FilterPage](Spec{Name: "hooks.entries", Permission: AppRead})

// LoadEntries fills in the words and domains of a stored filter. call runs FilterEntries.
func (h *HookInfo) LoadEntries(app string, call func(FilterEntriesArgs) (FilterPage, error)) error {
	for more, version := h.Stored && h.Failure == "", ""; more; {
		skip := uint32(len(h.Words) + len(h.Domains))
		page, err := call(FilterEntriesArgs{App: app, Name: h.Name, Skip: skip})
		if err != nil {
			return err
		}
		if skip > 0 && page.Version != version {
			return wire.Errorf(wire.CodeConflict, "filter %q was replaced while it was read: try again", h.Name)
		}
		h.Words, h.Domains = append(h.Words, page.Words...), append(h.Domains, page.Domains...)
		more, version = page.More, page.Version
	}
	return nil
}
