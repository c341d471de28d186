// Package peoplelist reads a list of people that was pasted from a spreadsheet or a mail program.
//
// Every line that has any text yields people or an entry in [List.Skipped], so that the inviter can be
// shown what became of it. Whoever gets an invitation gets the account, so an address goes to a person
// only if the list says that it is theirs, or the inviter has chosen its column.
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
	// maxQuotedRunes limits Skipped.Text, and maxCellRunes the other quoted cells.
	maxQuotedRunes, maxCellRunes = 200, 40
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
	// Table is nil unless the text was read by columns.
	Table *Table `json:"table,omitzero"`
}

// Table says which columns a list has, and which of them were taken.
type Table struct {
	Columns []Column `json:"columns"`
	Taken   Choice   `json:"taken"`
	// NeedsEmail means that the table has addresses, but does not say which are the people's own.
	NeedsEmail bool `json:"needs_email,omitzero"`
}

// Column describes a column by its heading, if there is a header, and its first cell with any text.
type Column struct {
	Heading string `json:"heading,omitzero"`
	Example string `json:"example,omitzero"`
}

// Choice has the numbers of the columns to take, from 1; 0 = none.
type Choice struct {
	Name      int `json:"name,omitzero"`
	FirstName int `json:"first_name,omitzero"`
	LastName  int `json:"last_name,omitzero"`
	Email     int `json:"email,omitzero"`
	Status    int `json:"status,omitzero"`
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
	// DoubtfulAddress means that the address may be somebody else's.
	DoubtfulAddress bool `json:"doubtful_address,omitzero"`
	// Status is set if the list says that this is no active member, such as "Deactivated".
	Status string `json:"status,omitzero"`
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
	addresses map[string]int // the index in People
	full      bool
}

// plain replaces the line ends of other systems, and characters that only look like their ASCII forms.
var plain = strings.NewReplacer(
	"\r\n", "\n", "\r", "\n", "\u2028", "\n", "\u00a0", " ", "\u202f", " ", "\u3000", " ",
	"\ufeff", "", "\u200b", "", "\u202a", "", "\u202b", "", "\u202c", "", "\u202d", "", "\u202e", "",
	"\u2066", "", "\u2067", "", "\u2068", "", "\u2069", "",
	"，", ",", "；", ";", "、", ";", "＜", "<", "＞", ">", "＠", "@", "（", "(", "）", ")", "“", `"`, "”", `"`,
)

// Parse reads a table with or without a header, the recipients of a mail, or one person per line. A
// choice, which may be nil, replaces the columns that it would take from a table.
func Parse(text string, choice *Choice) List {
	var lines []line
	for i, text := range strings.Split(plain.Replace(text), "\n") {
		if strings.Trim(text, " \t,;|\"") != "" {
			lines = append(lines, line{i + 1, text})
		}
	}
	p := &parser{List: List{People: []Person{}, Skipped: []Skipped{}}, addresses: map[string]int{}}
	read := lines[:min(len(lines), maxLines)]
	if t, found := findTable(read); found {
		p.readTable(t, choice)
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
	p.Skipped = append(p.Skipped, Skipped{l.number, shorten(l.text, maxQuotedRunes), why})
	p.full = why == TooMany
	if len(p.Skipped) == maxLines { // one line can have many recipients
		p.skip(l, TooMany)
	}
}

// add checks a person who was found in l.
func (p *parser) add(l line, who Person) {
	isNamed := who.Name != "" && !strings.EqualFold(who.Name, who.Address)
	if who.Address != "" {
		address, err := email.ParseAddress(who.Address)
		if err != nil {
			p.skip(l, BadAddress)
			return
		}
		localPart, _, _ := strings.Cut(who.Address, "@")
		if !isNamed {
			who.Name = ""
		}
		who.Name, who.Address = cmp.Or(who.Name, localPart), address
	}
	who.Line, who.Name = l.number, oneLine(who.Name)
	earlier, isListed := p.addresses[who.Address]
	switch {
	case p.full:
	case strings.Contains(who.Name, "@"), len(who.Name) > admin.MaxProfileNameBytes:
		p.skip(l, BadName)
	case who.Address == "" && !hasLetter(who.Name), who.Name == "":
		p.skip(l, Unclear)
	case isListed && who.Address != "": // two people can have one name
		first := &p.People[earlier]
		if isNamed && !strings.EqualFold(first.Name, who.Name) && !spells(first.Address, first.Name) {
			first.DoubtfulAddress = true // such as a manager's, for those without a mailbox
		}
		first.Status = cmp.Or(first.Status, who.Status)
		p.skip(l, Duplicate)
	case len(p.People) == maxPeople:
		p.skip(l, TooMany)
	default:
		p.addresses[who.Address] = len(p.People)
		p.People = append(p.People, who)
	}
}

func shorten(text string, maxRunes int) string {
	if runes := []rune(oneLine(text)); len(runes) > maxRunes {
		return string(runes[:maxRunes]) + "…"
	}
	return oneLine(text)
}

func oneLine(text string) string {
	isGap := func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }
	return strings.Join(strings.FieldsFunc(text, isGap), " ")
}

func hasLetter(text string) bool { return strings.ContainsFunc(text, unicode.IsLetter) }

func hasAt(text string) bool { return strings.Contains(text, "@") }

func isHan(r rune) bool { return unicode.Is(unicode.Han, r) }

// fullName puts the family name first, without a space, if both parts are Chinese.
func fullName(first, last string) string {
	if strings.TrimFunc(first+last, isHan) == "" {
		return last + first
	}
	return strings.TrimSpace(first + " " + last)
}

// filter returns the texts that match, in a new slice.
func filter(texts []string, match func(string) bool) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return !match(text) })
}
