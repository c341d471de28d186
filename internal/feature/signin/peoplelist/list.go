// Package peoplelist reads a list of people that was pasted from a spreadsheet or a mail program.
//
// Every line that has any text yields people or an entry in [List.Skipped], so that the inviter can be
// shown what became of it.
package peoplelist

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/feature/email"
)

const (
	// maxPeople limits the people of one list, and maxLines its lines with any text.
	maxPeople, maxLines = 500, 2000
	// maxQuotedRunes limits Skipped.Text.
	maxQuotedRunes = 200
)

// A Reason says why a text is not a person.
type Reason string

// The reasons.
const (
	Heading          Reason = "heading" // the header, or a line above it
	Duplicate        Reason = "duplicate"
	BadAddress       Reason = "bad_address"
	BadName          Reason = "bad_name"
	SeveralAddresses Reason = "several_addresses"
	WrongColumns     Reason = "wrong_columns"
	Unclear          Reason = "unclear"
	TooMany          Reason = "too_many" // it also stands for the rest of the list
)

// List is the result of Parse, in the order of the text.
type List struct {
	People  []Person  `json:"people"`
	Skipped []Skipped `json:"skipped"`
}

// Person always has a name. Without one in the list, it is the part of the address before the @.
type Person struct {
	Line    int    `json:"line"`
	Name    string `json:"name"`
	Address string `json:"email,omitzero"`
	// Guessed means that the line has further columns, and no header says which are the name.
	Guessed bool `json:"guessed,omitzero"`
	// MaybeTitle marks a name above or below all addresses of a list without a header.
	MaybeTitle bool `json:"maybe_title,omitzero"`
}

// Skipped is a line, or one recipient in it, that yields no person.
type Skipped struct {
	Line   int    `json:"line"`
	Text   string `json:"text"`
	Reason Reason `json:"reason"`
}

type line struct {
	number int
	text   string
}

type parser struct {
	List
	addresses map[string]bool
	full      bool
}

// plain replaces the line ends of other systems, and characters that only look like their ASCII forms.
var plain = strings.NewReplacer(
	"\r\n", "\n", "\r", "\n", "\u2028", "\n", "\u00a0", " ", "\u202f", " ", "\u3000", " ",
	"\ufeff", "", "\u200b", "", "\u202a", "", "\u202b", "", "\u202c", "", "\u202d", "", "\u202e", "",
	"\u2066", "", "\u2067", "", "\u2068", "", "\u2069", "",
	"，", ",", "；", ";", "、", ";", "＜", "<", "＞", ">", "＠", "@", "（", "(", "）", ")", "“", `"`, "”", `"`,
)

// Parse reads a table with or without a header, the recipients of a mail, or one person per line.
func Parse(text string) List {
	var lines []line
	for i, text := range strings.Split(plain.Replace(text), "\n") {
		if strings.Trim(text, " \t,;|\"") != "" {
			lines = append(lines, line{i + 1, text})
		}
	}
	p := &parser{List: List{People: []Person{}, Skipped: []Skipped{}}, addresses: map[string]bool{}}
	read := lines[:min(len(lines), maxLines)]
	if h, at, found := findHeader(read); found {
		p.readTable(h, read[:at+1], read[at+1:])
	} else {
		p.readLines(read)
		p.markTitles()
	}
	if len(lines) > maxLines {
		p.skip(lines[maxLines], TooMany)
	}
	return p.List
}

func (p *parser) skip(l line, why Reason) {
	if p.full {
		return
	}
	text := []rune(oneLine(l.text))
	if len(text) > maxQuotedRunes {
		text = append(text[:maxQuotedRunes], '…')
	}
	p.Skipped = append(p.Skipped, Skipped{l.number, string(text), why})
	p.full = why == TooMany
	if len(p.Skipped) == maxLines { // one line can have many recipients
		p.skip(l, TooMany)
	}
}

// add checks a person who was found in l.
func (p *parser) add(l line, who Person) {
	if who.Address != "" {
		address, err := email.ParseAddress(who.Address)
		if err != nil {
			p.skip(l, BadAddress)
			return
		}
		localPart, _, _ := strings.Cut(who.Address, "@")
		if strings.EqualFold(who.Name, who.Address) {
			who.Name = ""
		}
		who.Name, who.Address = cmp.Or(who.Name, localPart), address
	}
	who.Line, who.Name = l.number, oneLine(who.Name)
	switch {
	case p.full:
	case strings.Contains(who.Name, "@"), len(who.Name) > admin.MaxProfileNameBytes:
		p.skip(l, BadName)
	case who.Address == "" && !hasLetter(who.Name), who.Name == "":
		p.skip(l, Unclear)
	case p.addresses[who.Address]:
		p.skip(l, Duplicate)
	case len(p.People) == maxPeople:
		p.skip(l, TooMany)
	default:
		p.People = append(p.People, who)
		p.addresses[who.Address] = who.Address != "" // two people can have one name
	}
}

func oneLine(text string) string {
	isGap := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	return strings.Join(strings.FieldsFunc(text, isGap), " ")
}

func hasLetter(text string) bool { return strings.ContainsFunc(text, unicode.IsLetter) }

func hasAt(text string) bool { return strings.Contains(text, "@") }

// fullName puts the family name first, without a space, if both parts are Chinese.
func fullName(first, last string) string {
	isNotHan := func(r rune) bool { return !unicode.Is(unicode.Han, r) }
	if !strings.ContainsFunc(first+last, isNotHan) {
		return last + first
	}
	return strings.TrimSpace(first + " " + last)
}

// filter returns the texts that match, in a new slice.
func filter(texts []string, match func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return !match(text) })
}
