package main

import (
	"slices"
	"testing"
)

func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		parse      func(string) (string, []parameter)
		old, now   string
		compatible bool
	}{
		{dartParameters, "f(Map<int, int> a) → int", "f(Map<int, int> b, {int? c}) → int", true},
		{dartParameters, "f({int a = 1 << 2})", "f({int? b, int a = 1 << 2})", true},
		{dartParameters, "f([int? a])", "f([int? a, bool? b])", true},
		{dartParameters, "f([int? a])", "f([bool? b, int? a])", false},
		{dartParameters, "f([int? a])", "f(int? a)", false},
		{dartParameters, "f()", "f({required int a})", false},
		{dartParameters, "f({int? a})", "f({int? b})", false},
		{dartParameters, "f({int a = 0})", "f({int a = 1})", false},
		{dartParameters, "f(void g(int a))", "f(void g(bool a))", false},
		{dartParameters, "f() → int", "f() → int?", false},
		{swiftParameters, "func f(g: (Int, Int) -> Void)", "func f(a: Int = 0, g: (Int, Int) -> Void)", true},
		{swiftParameters, "func f()", "func f(a: Int)", false},
		{swiftParameters, "func f(a: Int = 0)", "func f()", false},
		{swiftParameters, "func f()", "func f() throws", false},
	} {
		api := func(text string) []declaration {
			signature, parameters := c.parse(text)
			return []declaration{{name: "f", signature: signature, parameters: parameters}}
		}
		if got := breaks(api(c.old), api(c.now)); (len(got) == 0) != c.compatible {
			t.Errorf("%s to %s: breaks = %q, want compatible = %v", c.old, c.now, got, c.compatible)
		}
	}
}

func TestMembers(t *testing.T) {
	old := []declaration{{name: "Store"}, {name: "Store.get", requiredBy: "Store"}, {name: "gone"}}
	now := []declaration{old[0], old[1], {name: "Store.put", requiredBy: "Store"}, {name: "New"}, {name: "New.f", requiredBy: "New"}}
	want := []string{"Store.put: existing implementations of Store lack it", "gone: removed"}
	if got := breaks(old, now); !slices.Equal(got, want) {
		t.Errorf("breaks = %q, want %q", got, want)
	}
}
