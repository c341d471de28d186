// Package fulltext parses message queries, decides whether a message matches one, and
// gives the keys by which an index finds the messages that may match.
//
// Only the Matcher decides what is a hit. The keys never rule out a message that
// matches. The package uses no clock, lock or I/O, and shares its tokens with
// package textindex.
package fulltext

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a query.
const (
	MaxQueryBytes = 1024
	// MaxTerms limits the words, phrases and filters together.
	MaxTerms = 32
	// MaxWords limits the words of all terms together, because matching may compare each with every
	// word of a message. In a script without spaces, each character counts as a word.
	MaxWords = 64
	// MinPrefix is the fewest letters before a *.
	MinPrefix = 3
)

// Query is a parsed query. It is not changed after Parse.
type Query struct {
	// In lists the rooms to search. If it is empty, the caller chooses them.
	In []string
	// Hits are from Since up to but not including Until, in Unix milliseconds. The caller
	// applies these and AllowsRoom; the Matcher checks the rest.
	Since, Until int64
	// Parts are the words, phrases and filters in their order.
	Parts []Part

	me            string
	terms         []term
	words         int
	notIn         []string
	from, notFrom []string
	mentions      [][]string // one of each list
	notMentions   []string
	with, without property
	needs         [][]uint64
}

// property is a set of the things that has: and is: ask about.
type property uint8

const (
	hasLink property = 1 << iota
	hasFile
	isPinned
	isThread
	isDirect
	isMention

	// unindexed are the properties that depend on the room or on who searches.
	unindexed = isDirect | isMention
)

var properties = map[string]property{
	"has:link": hasLink, "has:file": hasFile, "is:pinned": isPinned, "is:thread": isThread, "is:dm": isDirect,
	"is:mention": isMention,
}

var filterNames = []string{"from", "in", "mentions", "has", "is", "before", "after", "on"}

// Parse is ParseFor where it does not matter who searches.
func Parse(text string, zone *time.Location) (*Query, error) { return ParseFor("", text, zone) }

// ParseFor parses a query of the user me, whose dates are days in zone. Its errors are written for the user.
// named has for each part the users who have its Part.Name.
func ParseFor(me, text string, zone *time.Location, named ...[]string) (*Query, error) {
	switch {
	case len(text) > MaxQueryBytes:
		return nil, fmt.Errorf("the query has %d bytes, the limit is %d", len(text), MaxQueryBytes)
	case !utf8.ValidString(text):
		return nil, errors.New("the query is not valid UTF-8")
	case strings.TrimSpace(text) == "":
		return nil, errors.New("the query is empty: give a word, a phrase or a filter such as from:alice")
	}
	q := &Query{Until: math.MaxInt64, me: me}
	for n, rest := 0, strings.TrimSpace(text); rest != ""; n++ {
		if n == MaxTerms {
			return nil, fmt.Errorf("the query has more than %d words, phrases and filters", MaxTerms)
		}
		p, after, err := cutPart(rest)
		if n < len(named) {
			p.users = named[n]
		}
		if err == nil {
			err = q.add(p, rest[:len(rest)-len(after)], me, zone)
		}
		if err != nil {
			return nil, err
		}
		rest = strings.TrimSpace(after)
	}
	q.needs = q.findNeeds()
	return q, nil
}

// add adds a part, which the user has written as text.
func (q *Query) add(p part, text, me string, zone *time.Location) error {
	added := Part{Text: text, Negated: p.negated, Filter: p.filter, Values: p.values(me), Name: p.name()}
	if p.negated {
		added.Text = text[1:]
	}
	if p.filter != "" {
		added.Extended = sigils[p.filter] != "" && !slices.Equal(added.Values, []string{p.value})
		q.Parts = append(q.Parts, added)
		return q.addFilter(p, slices.Concat(added.Values, p.users), zone)
	}
	if err := q.addTerm(p); err != nil {
		return err
	}
	added.Extended = slices.ContainsFunc(q.terms[len(q.terms)-1].symbols, func(s symbols) bool { return len(s.leading)+len(s.trailing) > 0 })
	q.Parts = append(q.Parts, added)
	return nil
}

// AllowsRoom reports whether in: and is:dm admit a room.
func (q *Query) AllowsRoom(room string, direct bool) bool {
	if direct && q.without&isDirect != 0 || !direct && q.with&isDirect != 0 {
		return false
	}
	return (len(q.In) == 0 || slices.Contains(q.In, room)) && !slices.Contains(q.notIn, room)
}

// AsksForMentions reports whether the query has is:mention, and so depends on Message.Everyone.
func (q *Query) AsksForMentions() bool { return (q.with|q.without)&isMention != 0 }

// Quote returns a value in a form that a filter such as from: takes literally.
func Quote(value string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(value) + `"`
}

// part is a word, a phrase or a filter as the user wrote it.
type part struct {
	filter, value   string
	negated, quoted bool
	users           []string // who have the part as their name
}

// cutPart removes the first part from a text that does not start with a space.
func cutPart(text string) (p part, rest string, err error) {
	if next, _ := utf8.DecodeRuneInString(text[1:]); text[0] == '-' && len(text) > 1 && next != '-' && !unicode.IsSpace(next) && !unicode.IsDigit(next) {
		p.negated, text = true, text[1:]
	}
	if name, value, ok := strings.Cut(text, ":"); ok && slices.Contains(filterNames, strings.ToLower(name)) {
		p.filter, text = strings.ToLower(name), value
	}
	sign := ""
	if sigils[p.filter] == "@" && strings.HasPrefix(text, "@") {
		sign = "@" // in from:@"Ann Lee", the quotes only keep the words together
	}
	if quote, size := utf8.DecodeRuneInString(text[len(sign):]); quote == '"' || quote == '“' || quote == '„' {
		p.value, rest, err = cutQuoted(text[len(sign)+size:], quote)
		p.value, p.quoted = sign+p.value, sign == ""
		return p, rest, err
	}
	end := strings.IndexFunc(text, unicode.IsSpace)
	if end < 0 {
		end = len(text)
	}
	p.value = text[:end]
	return p, text[end:], nil
}

// cutQuoted reads up to the closing quote. Phone keyboards type curly quotes.
func cutQuoted(text string, opening rune) (value, rest string, err error) {
	var b strings.Builder
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		i += size
		switch {
		case r == '"', opening != '"' && (r == '”' || r == '“'):
			return b.String(), text[i:], nil
		case r == '\\' && i < len(text) && (text[i] == '"' || text[i] == '\\'):
			b.WriteByte(text[i])
			i++
		default:
			b.WriteRune(r)
		}
	}
	return "", "", fmt.Errorf("the quote before %.40q is not closed: add a closing \"", text)
}

func (q *Query) addFilter(p part, values []string, zone *time.Location) error {
	if p.value == "" {
		return fmt.Errorf("the filter %s: has no value: write it directly after the colon, or put \"%[1]s:\" in quotes to search for that word", p.filter)
	}
	add := func(wanted, unwanted *[]string) {
		if p.negated {
			wanted = unwanted
		}
		for _, value := range values {
			if !slices.Contains(*wanted, value) {
				*wanted = append(*wanted, value)
			}
		}
	}
	switch p.filter {
	case "from":
		add(&q.from, &q.notFrom)
	case "in":
		add(&q.In, &q.notIn)
	case "mentions":
		if p.negated {
			q.notMentions = append(q.notMentions, values...)
		} else {
			q.mentions = append(q.mentions, values)
		}
	case "has", "is":
		is, known := properties[p.filter+":"+strings.ToLower(p.value)]
		switch {
		case !known:
			return fmt.Errorf("unknown filter %.40q: use has:link, has:file, is:pinned, is:thread, is:dm or is:mention", p.filter+":"+p.value)
		case p.negated:
			q.without |= is
		default:
			q.with |= is
		}
	default:
		return q.addDate(p, zone)
	}
	return nil
}

// addDate applies before:, after: or on:. The first two exclude the day that they name.
func (q *Query) addDate(p part, zone *time.Location) error {
	day, err := time.Parse(time.DateOnly, p.value)
	switch {
	case err != nil:
		return fmt.Errorf("invalid date %.40q after %s: must be a day such as 2025-12-31", p.value, p.filter)
	case p.negated:
		return fmt.Errorf("the filter %s: cannot be negated: use before: or after: without the minus", p.filter)
	}
	start, end := startOfDay(day, zone), startOfDay(day.AddDate(0, 0, 1), zone)
	switch p.filter {
	case "before":
		q.Until = min(q.Until, start)
	case "after":
		q.Since = max(q.Since, end)
	default:
		q.Since, q.Until = max(q.Since, start), min(q.Until, end)
	}
	return nil
}

// startOfDay returns when a date begins in a zone, in Unix milliseconds.
func startOfDay(date time.Time, zone *time.Location) int64 {
	t := time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, zone)
	if t.Day() != date.Day() { // daylight saving time skipped midnight
		_, t = t.ZoneBounds()
	}
	return t.UnixMilli()
}
