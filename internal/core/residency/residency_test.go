package residency

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
)

func TestCopyMustBeAsRestrictedAsSource(t *testing.T) {
	of := func(allow, forbid string) directory.Class {
		return directory.Class{Allow: strings.Fields(allow), Forbid: strings.Fields(forbid)}
	}
	for _, c := range []struct {
		source, target directory.Class
		want           bool
	}{
		{of("", ""), Anywhere().regions, true},
		{of("", "iad"), Anywhere().regions, false},
		{of("", "iad"), of("", "iad sin"), true},
		{of("", "iad sin"), of("", "iad"), false},
		{of("", "iad"), Region("fra").regions, true},
		{of("", "iad"), of("fra iad", ""), false},
		{of("", "iad"), of("fra iad", "iad"), true},
		{of("fra", ""), of("", "iad sin"), false}, // a new region would be allowed
		{of("fra lhr", ""), Region("fra").regions, true},
		{of("fra lhr", ""), Region("iad").regions, false},
	} {
		if got := Within(c.target, c.source); got != c.want {
			t.Errorf("from %+v to %+v: got %v", c.source, c.target, got)
		}
	}
}

func TestUnknownGroupIsStoredNowhere(t *testing.T) {
	if MayStore(new(directory.State), 7, Region("fra")) {
		t.Error("the content of an unknown group may be stored")
	}
}
