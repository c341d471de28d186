package llm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

const (
	// maxAdaptations limits how often one request is changed and sent again.
	maxAdaptations = 8
	// maxChanges limits the changes of one dialect, and maxFieldNameBytes a field's name in one.
	maxChanges, maxFieldNameBytes = 32, 64
)

// change is one way in which a request departs from the standard. Its value describes it to operators.
type change string

const (
	renameMaxTokens      change = "max_completion_tokens replaces max_tokens"
	lowerMaxTokens       change = "the output is limited"
	noReasoningWithTools change = `reasoning_effort is "none" with tools`
	basicSchemas         change = "tool schemas have only basic keywords"
	fillSignature        change = "tool calls without a thought signature get a placeholder"
	fillReasoning        change = "messages without reasoning_content get a placeholder"
)

func omit(field string) change { return change(field + " is left out") }

// omitTemperature names the value, because a model may accept that of another preset.
func omitTemperature(t float64) change { return omit(fmt.Sprint("temperature ", t)) }

// dialect is what one model needs changed in its requests. Its zero value is the standard.
type dialect struct {
	changes   []change // never modified in place
	maxOutput int
}

func (d dialect) has(c change) bool { return slices.Contains(d.changes, c) }

func (d dialect) with(c change) dialect {
	if len(d.changes) < maxChanges {
		d.changes = append(slices.Clip(d.changes), c)
	}
	return d
}

// copyAccepted copies the fields that the model has not refused.
func (d dialect) copyAccepted(to, from object) {
	for name, value := range from {
		if !d.has(omit(name)) {
			to[name] = value
		}
	}
}

// adapt changes d as a refusal of r suggests, and reports whether that changes the request.
func (c *Client) adapt(r Request, d *dialect, e *Error) bool {
	if !e.RefusesContent() {
		return false
	}
	refused := c.chatBody(r, *d)
	for _, next := range d.candidates(r, e) {
		if !reflect.DeepEqual(c.chatBody(r, next), refused) {
			*d = next
			return true
		}
	}
	return false
}

// candidates returns the dialects that may cure a refusal: that of its wording, and those without
// an optional field that it names.
func (d dialect) candidates(r Request, e *Error) (list []dialect) {
	switch w, number := findWording(strings.ToLower(e.Detail), e.Status); {
	case w == nil:
	case w.change == lowerMaxTokens:
		list = append(list, dialect{changes: d.changes, maxOutput: number})
	case w.change == fillReasoning || w.change == fillSignature: // the field that it names is wanted
		return []dialect{d.with(w.change)}
	default:
		list = append(list, d.with(w.change))
	}
	words := strings.FieldsFunc(e.Detail, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	slices.Sort(words)
	for _, word := range slices.Compact(words) {
		returned := slices.ContainsFunc(r.Messages, func(m Message) bool { return m.Original.hasOptional(word) })
		switch {
		case strings.EqualFold(word, "temperature") && r.Temperature != nil:
			list = append(list, d.with(omitTemperature(*r.Temperature)))
		case word == "stream_options" || returned && len(word) <= maxFieldNameBytes:
			list = append(list, d.with(omit(word)))
		}
	}
	return list
}

// Adaptations describes what the client has learned to change in its requests to a model.
func (c *Client) Adaptations(model string) (texts []string) {
	d := c.recall(model).dialect
	for _, change := range d.changes {
		texts = append(texts, string(change))
	}
	if d.maxOutput > 0 {
		texts = append(texts, fmt.Sprintf("%s to %d tokens", lowerMaxTokens, d.maxOutput))
	}
	return texts
}
