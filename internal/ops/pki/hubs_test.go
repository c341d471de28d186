package pki

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
)

func TestExcludedRegions(t *testing.T) {
	group := func(allow, forbid string) directory.Group {
		return directory.Group{Class: directory.Class{Allow: strings.Fields(allow), Forbid: strings.Fields(forbid)}}
	}
	for want, groups := range map[string][]directory.Group{
		"":              {group("", ""), group("plant", ""), group("fra", ""), group("", "iad plant")},
		"iad":           {group("", ""), group("", "iad")},
		"fra iad":       {group("depot plant", "")},
		"depot fra iad": {group("fra plant", ""), group("", "fra")},
	} {
		if got := strings.Join(excludedRegions("plant", []string{"depot", "fra", "iad", "plant"}, groups), " "); got != want {
			t.Errorf("excluded %q, want %q", got, want)
		}
	}
}
