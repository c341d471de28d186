package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/starling-im/starling/wire"
)

// PrintRecord prints one struct: as JSON with --json, otherwise as one line for each JSON key.
func (a *App) PrintRecord(record any) error {
	if a.JSON {
		return a.PrintJSON(record)
	}
	encoded, err := json.Marshal(record)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(encoded)) // unlike a map, it keeps the order of the keys
	d.UseNumber()
	if _, err := d.Token(); err != nil {
		return err
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}
		var value any
		if err := d.Decode(&value); err != nil {
			return err
		}
		fmt.Fprintf(w, "%s\t%s\n", key, Printable(valueText(value)))
	}
	return w.Flush()
}

// valueText formats a decoded JSON value. An empty value is "-".
func valueText(value any) string {
	text := fmt.Sprint(value)
	if list, ok := value.([]any); ok {
		items := make([]string, len(list))
		for i, item := range list {
			items[i] = valueText(item)
		}
		text = strings.Join(items, ", ")
	}
	if value == nil || text == "" {
		return "-"
	}
	return text
}

// PrintMatch prints the first item that matches. If none does, it returns a not_found error
// with the kind and the name of the item.
func PrintMatch[T any](a *App, items []T, kind, name string, match func(T) bool) error {
	i := slices.IndexFunc(items, match)
	if i < 0 {
		return wire.Errorf(wire.CodeNotFound, "%s %q does not exist", kind, name)
	}
	return a.PrintRecord(items[i])
}
