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
		{kotlinParameters, "fun (a: Map<Int, Int>): Int", "fun (a: Map<Int, Int>, b: Int = ...): Int", true},
		{kotlinParameters, "fun (a: Int) { g: Function0<Int> }", "fun (a: Int, b: Int = ...) { g: Function0<Int> }", true},
		{kotlinParameters, "fun (a: Int = ...)", "fun (b: Int = ..., a: Int = ...)", false},
		{kotlinParameters, "fun (a: Int)", "fun (a: Int = ...)", true},
		{kotlinParameters, "fun (a: Int)", "fun (b: Int)", false},
		{kotlinParameters, "fun (a: Int = ...)", "fun (a: Int)", false},
		{kotlinParameters, "fun (): Int", "fun (): Int?", false},
	} {
		api := func(text string) []declaration {
			signature, parameters := c.parse(text)
			return []declaration{{name: "f", signature: signature, parameters: parameters}}
		}
		if got := breaks(api(c.old), api(c.now), parseDocumented("f")); (len(got) == 0) != c.compatible {
			t.Errorf("%s to %s: breaks = %q, want compatible = %v", c.old, c.now, got, c.compatible)
		}
	}
}

func TestMembers(t *testing.T) {
	old := []declaration{{name: "Store"}, {name: "Store.get", requiredBy: "Store"}, {name: "gone"}}
	now := []declaration{old[0], old[1], {name: "Store.put", requiredBy: "Store"}, {name: "New"}, {name: "New.f", requiredBy: "New"}}
	want := []string{"Store.put: existing implementations of Store lack it", "gone: removed"}
	if got := breaks(old, now, parseDocumented("Store get gone")); !slices.Equal(got, want) {
		t.Errorf("breaks = %q, want %q", got, want)
	}
	if got := breaks(old, now, parseDocumented("get")); len(got) > 0 {
		t.Errorf("changes to undocumented names were refused: %q", got)
	}
}

func TestDocumentedNames(t *testing.T) {
	docs := parseDocumented("Room\nreply_to\n")
	for name, want := range map[string]bool{
		"starling.Room": true, "Room.init": true, "Room as Sendable": true, "Draft.replyTo (setter)": true,
		"Room.secret": false, "Draft.init": false, "Draft as Room": false,
	} {
		if got := docs.shows(name); got != want {
			t.Errorf("shows(%q) = %v, want %v", name, got, want)
		}
	}
}
