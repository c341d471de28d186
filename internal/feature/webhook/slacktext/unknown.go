package slacktext

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Slack keeps adding kinds of blocks. One that this package does not know keeps all of its texts, since an
// extra word does less harm than a missing alert.

var (
	// simpleKinds have all of their visible text under simpleKeys.
	simpleKinds = []string{
		"actions", "call", "checkboxes", "context", "context_actions", "datepicker", "datetimepicker", "divider",
		"file", "input", "mrkdwn", "overflow", "radio_buttons", "rich_text", "section", "timepicker", "video",
	}
	simpleKeys = []string{"title", "text", "fields", "elements", "rows", "accessory", "url", "image_url", "video_url"}

	// leadingKeys come first, in this order, because a decoded object has lost its own.
	leadingKeys = []string{"title", "subtitle", "caption", "label", "text", "body", "description", "details"}
	// settingKeys hold identifiers, layout and the choices of controls.
	settingKeys = []string{
		"align", "column_settings", "confirm", "icon", "id", "option_groups", "options", "page_size", "placeholder",
		"row_header_column_index", "size", "slack_icon", "style", "type", "width",
	}
)

// textKeys returns the keys under which a block or element can have text.
func textKeys(block map[string]any) []string {
	kind, _ := block["type"].(string)
	if slices.Contains(simpleKinds, kind) || strings.HasSuffix(kind, "_select") {
		return simpleKeys
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(block)), func(key string) bool {
		return slices.Contains(leadingKeys, key) || slices.Contains(settingKeys, key) || strings.HasSuffix(key, "_id")
	})
	return slices.Concat(leadingKeys, others)
}

// rowTexts appends one line for each row of a table.
func rowTexts(texts []string, rows []any) []string {
	for _, row := range rows {
		cells, isRow := row.([]any)
		if !isRow {
			cells = []any{row}
		}
		var line []string
		for _, cell := range cells {
			line = append(line, strings.Join(blockTexts(nil, cell), " "))
		}
		texts = append(texts, strings.Join(line, " | "))
	}
	return texts
}

func numberText(number float64) string { return strconv.FormatFloat(number, 'g', 15, 64) }
