package cluster

import (
	"testing"

	"github.com/starling-im/starling/directory"
)

func TestOnlyForHomes(t *testing.T) {
	shop := directory.App{Name: "shop", Homes: []string{"lhr", "fra"}}
	shop.Rules = []directory.Rule{HomesRule(shop)}
	europe := directory.Class{Allow: []string{"fra", "lhr"}}
	bank := directory.App{Name: "bank", Homes: shop.Homes, Rules: []directory.Rule{{Pattern: "*", Class: europe}}}
	for name, test := range map[string]struct {
		apps []directory.App
		want bool
	}{
		"only homes":         {[]directory.App{shop}, true},
		"an operator's rule": {[]directory.App{shop, bank}, false},
		"a deleted rule":     {nil, false},
	} {
		if got := OnlyForHomes(test.apps, europe); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
