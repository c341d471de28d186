package main

import "testing"

// TestFilter creates, repairs, imports, reduces and destroys a filter that is too large for the directory.
func TestFilter(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	config := func(attributes ...string) string {
		return block("filter", "rude", append(attributes, `app = "demo"`, `name = "rude"`)...)
	}
	full := config(`words = concat(["Darn"], flatten([for a in range(2) : [for b in range(800) : "word${a}x${b}"]]))`, `domains = ["spam.example"]`, "mask = true")
	w.apply(full)
	newWorkspace(w.started).fails(full, "already has a filter rude")
	w.run("apps", "filters", "put", "demo", "rude", "--words", "other")
	w.apply(full)
	w.shows("apps filters list demo", `"Darn"`, "word1x799", "spam.example", `"mask":true`, "!other")
	w.terraform("", "state", "rm", "starling_filter.rude")
	w.terraform("", "import", "starling_filter.rude", "demo/rude")
	w.terraform("", "plan", "-detailed-exitcode")
	w.apply(config(`words = ["darn"]`))
	w.shows("apps filters list demo", `"darn"`, "!spam.example", `!"mask":true`)
	w.apply("")
	w.shows("apps filters list demo", "!rude")
}
