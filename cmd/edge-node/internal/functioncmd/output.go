package functioncmd

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// printableError is an error that may quote a guest or its source.
type printableError struct{ error }

func (e printableError) Error() string { return indented(e.error.Error()) }
func (e printableError) Unwrap() error { return e.error }

// indented makes text safe to print on a terminal. It keeps line breaks, but indents the
// further lines, so that a guest cannot imitate a line of this program.
func indented(text string) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines {
		lines[i] = cli.Printable(line)
	}
	return strings.Join(lines, "\n  ")
}

// unescapeHTML undoes the escapes that encoding/json adds for HTML. The first pair skips escaped backslashes.
var unescapeHTML = strings.NewReplacer(`\\`, `\\`, `\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// printableJSON escapes the characters that JSON allows in strings, but that control a terminal.
func printableJSON(compact []byte) string {
	var b strings.Builder
	for _, r := range unescapeHTML.Replace(string(compact)) {
		if unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// cell returns text as one printable line, or "-" if it is empty.
func cell(text string) string {
	if text == "" {
		return "-"
	}
	return cli.Printable(text)
}

func listCell(items []string) string { return cell(strings.Join(items, ",")) }

// report prints result with --json, and otherwise one line of text.
func (a *app) report(result any, format string, args ...any) error {
	if a.JSON {
		return a.PrintJSON(result)
	}
	_, err := fmt.Fprintln(a.Stdout, cli.Printable(fmt.Sprintf(format, args...)))
	return err
}
