package importer

import (
	"archive/zip"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/starling-im/starling/cmd/edge-node/internal/jsonl"
	"github.com/starling-im/starling/internal/textfile"
)

// sniffBytes is how much text recognizeExport examines.
const sniffBytes = 64 << 10

// A foreignFormat is a file that users try to import, but that must be converted first.
type foreignFormat struct {
	name    string
	text    *regexp.Regexp // matches the start of the file
	entries *regexp.Regexp // matches a name in a ZIP archive; may be nil
	advice  string         // empty if OpenExport reads the complete export
}

// foreignFormats are tried in order.
var foreignFormats = []foreignFormat{
	{
		"a Mattermost bulk export",
		regexp.MustCompile(`^\s*\{[^\n]*"type"\s*:\s*"(version|team|channel|post|direct_post)"[^\n]*"(version|team|channel|post|direct_post)"\s*:`),
		regexp.MustCompile(`(?m)(^|/)import\.jsonl$`),
		"",
	},
	{
		"a Discord export",
		regexp.MustCompile(`(?s)^\s*[\[{].*("guild"\s*:|"author"\s*:\s*\{.*"(discriminator|global_name)"|"channel_id"\s*:.*"author"\s*:\s*\{|"Timestamp"\s*:.*"Contents"\s*:)|^"?(AuthorID"?,"?Author|ID"?,"?Timestamp"?,"?Contents)`),
		regexp.MustCompile(`(?mi)(^|/)messages/(index\.json|c?\d+/messages\.(json|csv))$`),
		`export each channel as JSON; for each message, take "user" from author, "text" from content and "ts" from timestamp, and add "room"`,
	},
	{
		"a Telegram export",
		regexp.MustCompile(`(?s)^\s*\{.*("messages"\s*:\s*\[.*"(date_unixtime|from_id|date)"\s*:|"(personal_information|chats)"\s*:\s*\{)|class="page_wrap"`),
		regexp.MustCompile(`(?m)(^|/)(result\.json|messages\.html)$`),
		`export each chat as JSON; for each message of result.json, take "user" from from_id, "text" from text and "ts" from date_unixtime, and add "room"`,
	},
	{
		"a Slack export",
		regexp.MustCompile(`(?s)^\s*[\[{].*("ts"\s*:\s*"\d{10}\.\d{6}"|"id"\s*:\s*"[CGDUW][0-9A-Z]+".*"(name|members)"\s*:)`),
		regexp.MustCompile(`(?m)(^|/)(channels|users)\.json$`),
		"",
	},
	{
		"a WhatsApp chat export",
		regexp.MustCompile(`^\s*\x{200E}?\[?\d{1,4}[./-] ?\d{1,2}[./-] ?\d{1,4}\.?,? [^\n\d]{0,6}\d{1,2}[:.]\d\d[^\n]{0,16}(\] | [-–] )`),
		regexp.MustCompile(`(?m)(^|/)(_chat|[^/\n]*WhatsApp[^/\n]*)\.txt$`),
		`its dates depend on the phone's language and time zone, so write a script that turns each message into "room", "user", "text" and "ts"`,
	},
	{
		"an HTML or XML file", regexp.MustCompile(`^\s*<[!?a-zA-Z]`), nil,
		`export the history as JSON, and give each message "room", "user", "text" and "ts"`,
	},
	{
		"a CSV file", regexp.MustCompile(`^\s*("?[\pL_][\pL\d_ ]*"?[,;\t] ?){2,}"?[\pL_][\pL\d_ ]*"?\n`), nil,
		`turn each row into an object with "room", "user", "text" and "ts"`,
	},
	{
		"a JSON document that wraps a list", regexp.MustCompile(`(?s)^\s*\{.*"(messages|events|data|items)"\s*:\s*\[\s*\{`), nil,
		`extract the list, for example with jq '.messages[]', and give each message "room", "user", "text" and "ts"`,
	},
}

// recognizeExport returns an error with advice if the input is the export of another system.
func recognizeExport(src *Source) error {
	head, entries := sniff(src)
	if startsWithEvent(src, head) {
		return nil
	}
	for _, f := range foreignFormats {
		if f.text.Match(head) || f.entries != nil && f.entries.MatchString(entries) {
			if f.advice == "" {
				return fmt.Errorf("%s looks like a part of %s. Import the whole ZIP archive or folder, which says who can read each channel", src.name, f.name)
			}
			if entries != "" {
				f.advice = "unpack the ZIP archive; " + f.advice
			}
			return fmt.Errorf(`%s looks like %s. Convert it to one JSON event per line, oldest first: %s. See "edge-node import --help" and docs/guide/migration.md`, src.name, f.name, f.advice)
		}
	}
	return nil
}

// startsWithEvent reports whether the first object has the import format, whatever else it contains.
func startsWithEvent(src *Source, head []byte) bool {
	lines, err := jsonl.NewReader(src.name, src.rewind())
	if err != nil {
		return false
	}
	first, err := lines.Next()
	if err != nil {
		return eventStart.Match(head) // the planner explains the error
	}
	return first["room"] != nil && first["room"][0] != '{' && first["messages"] == nil
}

var eventStart = regexp.MustCompile(`^[\s\[]*\{[^\[{]*"room"\s*:`)

// sniff returns the start of a text file, or the names in a ZIP archive, one per line.
// The planner reports read errors.
func sniff(src *Source) (head []byte, entries string) {
	if text, err := textfile.NewReader(src.name, src.rewind()); err == nil {
		head, _ = io.ReadAll(io.LimitReader(text, sniffBytes))
		return head, ""
	}
	var names strings.Builder
	if archive, err := zip.NewReader(src.file, src.size); err == nil {
		for _, f := range archive.File {
			names.WriteString(f.Name + "\n")
		}
	}
	return nil, names.String()
}
