package main

import (
	"fmt"
	"strings"
	"testing"
)

// TestFilter creates, repairs, imports, reduces and destroys a filter that is too large for the directory.
func TestFilter(t *testing.T) {
	w := newWorkspace(startMesh(t, "--regions", "fra"))
	config := func(attributes ...string) string {
		return block("filter", "rude", append(attributes, `app = "demo"`, `name = "rude"`)...)
	}
	var words strings.Builder
	for i := range 10000 {
		fmt.Fprintf(&words, "word%dx\n", i)
	}
	w.write("words.txt", words.String())
	full := config(`word_list = file("words.txt")`, `domains = ["spam.example"]`, "mask = true")
	w.apply(full)
	newWorkspace(w.started).fails(config(`words = ["darn"]`), "already has a filter rude")
	w.run("apps", "filters", "put", "demo", "rude", "--words", "other")
	w.apply(full)
	w.shows("apps filters list demo", "word9999x", "spam.example", `"mask":true`, "!other")
	w.terraform("", "state", "rm", "starling_filter.rude")
	w.terraform("", "import", "starling_filter.rude", "demo/rude")
	w.terraform("", "plan", "-detailed-exitcode")
	w.apply(config(`words = ["Darn"]`, `word_list = " heck\r\n\n"`))
	w.shows("apps filters list demo", `["Darn","heck"]`, "!spam.example", `!"mask":true`)
	w.apply("")
	w.shows("apps filters list demo", "!rude")
}
