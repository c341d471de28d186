package filter

import (
	"slices"
	"testing"

	"github.com/starling-im/starling/directory"
)

func TestPolicyIsCompiledOncePerDirectoryState(t *testing.T) {
	s := &Service{policies: map[string]*Policy{}}
	hooks := []directory.Hook{{Name: "words", Kind: directory.Filter}, {Name: "log", Kind: directory.Webhook}}
	p := s.policyFor("shop", hooks)
	if len(p.filters) != 1 || p.filters[0].Name != "words" {
		t.Errorf("filters: %v", p.filters)
	}
	if s.policyFor("shop", hooks) != p {
		t.Error("unchanged hooks were compiled again")
	}
	if s.policyFor("shop", slices.Clone(hooks)) == p {
		t.Error("replaced hooks kept the old policy")
	}
}
