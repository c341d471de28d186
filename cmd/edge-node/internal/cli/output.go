package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"

	"golang.org/x/term"
)

// ShowTable prints a JSON list: unchanged with --json, otherwise as a table.
func ShowTable[T any](a *App, answer []byte, columns string, row func(T) []any) error {
	if a.JSON {
		_, err := a.Stdout.Write(append(bytes.TrimSpace(answer), '\n'))
		return err
	}
	var rows []T
	if err := json.Unmarshal(answer, &rows); err != nil {
		return fmt.Errorf("invalid response from node: %w", err)
	}
	return PrintTable(a, rows, columns, row)
}

// PrintTable prints rows below a header. Spaces separate the names in columns.
func PrintTable[T any](a *App, rows []T, columns string, row func(T) []any) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, strings.ReplaceAll(columns, " ", "\t"))
	for _, r := range rows {
		for i, cell := range row(r) {
			if i > 0 {
				fmt.Fprint(w, "\t")
			}
			fmt.Fprint(w, cell)
		}
		fmt.Fprintln(w)
	}
	return w.Flush()
}

// Terminal reports whether a stream is a terminal, and its width.
func Terminal(stream any) (width int, is bool) {
	f, ok := stream.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return 0, false
	}
	width, _, err := term.GetSize(int(f.Fd()))
	return width, err == nil
}

// PrintJSON writes one document on one line.
func (a *App) PrintJSON(v any) error {
	return newJSONEncoder(a.Stdout).Encode(v)
}

// Warn prints a warning on standard error.
func (a *App) Warn(text string) { fmt.Fprintln(a.Stderr, "edge-node: warning:", text) }
