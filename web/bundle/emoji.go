package main

import (
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// emojiPackage has the emoji of Unicode, with their names and keywords from CLDR.
const emojiPackage = "node_modules/emojibase-data"

// unicodeLicense covers that data. The package has only the license of its own code.
//
//go:embed unicode-license.txt
var unicodeLicense string

// emoji is an entry of the package's data.json.
type emoji struct {
	Emoji, Label, Hexcode string
	Tags                  []string
	Group                 *int // nil for the letters that flags are made of
	Order                 int
	Type                  int // 1 if it is drawn as an emoji without a variation selector
	Version               float64
	Tone                  any // a number, or one number for each person
	Skins                 []emoji
}

func readEmoji(language string) (all []emoji, err error) {
	text, err := os.ReadFile(filepath.Join(emojiPackage, language, "data.json"))
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the emoji for %q: %w", language, err)
	}
	slices.SortStableFunc(all, func(a, b emoji) int { return cmp.Compare(a.Order, b.Order) })
	return all, nil
}

// writeEmoji writes emoji-LANGUAGE.json with the rows that src/emoji.ts reads. English keywords
// work in every language.
func writeEmoji(out, language string) error {
	english, err := readEmoji("en")
	if err != nil {
		return err
	}
	keywords := map[string][]string{}
	for _, e := range english {
		keywords[e.Hexcode] = append(e.Tags, strings.Fields(strings.ToLower(e.Label))...)
	}
	local, err := readEmoji(language)
	if err != nil {
		return err
	}
	const components = 2 // the group of skin tones and hair styles
	var rows [][]any
	for _, e := range local {
		if e.Group == nil || *e.Group == components {
			continue
		}
		words := slices.Concat(e.Tags, keywords[e.Hexcode])
		slices.Sort(words)
		row := []any{e.text(), e.Label, strings.Join(slices.Compact(words), " "), *e.Group, e.Version}
		for _, skin := range e.Skins {
			if _, single := skin.Tone.(float64); single {
				row = append(row, skin.Emoji)
			}
		}
		rows = append(rows, row)
	}
	text, err := json.Marshal(rows)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, "emoji-"+language+".json"), append(text, '\n'), 0o644)
}

// text returns the emoji as keyboards type it: without a redundant variation selector.
func (e emoji) text() string {
	if e.Type == 1 && !strings.Contains(e.Hexcode, "-") {
		return strings.TrimSuffix(e.Emoji, "\ufe0f")
	}
	return e.Emoji
}
