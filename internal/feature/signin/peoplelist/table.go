package peoplelist

import (
	"cmp"
	"encoding/csv"
	"slices"
	"strings"
)

const (
	// separators are in the order of preference.
	separators = "\t;,|"
	// maxTitleLines limits the lines above the header, and maxRowLines those of a row with line breaks in a cell.
	maxTitleLines, maxRowLines = 20, 20
	// maxColumns limits the columns that an inviter can choose from.
	maxColumns = 200
)

type row struct {
	line
	cells []string
}

type table struct {
	head     []row    // the header, and the lines above it
	headings []string // nil without a header
	rows     []row
	width    int
	taken    Choice

	hasLaterAddresses bool // in a column after taken.Email
}

// findTable looks for the first line that has a known heading. A person can be called "Nom", so one
// heading alone counts only above all addresses.
func findTable(lines []line) (t table, found bool) {
	belowAddress := false
	for i := range lines[:min(len(lines), maxTitleLines+1)] {
		known, separator := 0, rune(0)
		for _, candidate := range separators {
			if cells, _ := readRow(lines[i:i+1], candidate); knownHeadings(cells) > known {
				known, separator, t.headings = knownHeadings(cells), candidate, cells
			}
		}
		if known > 1 || known == 1 && !belowAddress {
			for _, l := range lines[:i+1] {
				t.head = append(t.head, row{line: l})
			}
			t.rows, t.width, t.taken = splitRows(lines[i+1:], separator), len(t.headings), choiceOf(t.headings)
			return t, true
		}
		belowAddress = belowAddress || hasAt(lines[i].text)
	}
	return findHeadlessTable(lines)
}

func splitRows(lines []line, separator rune) (rows []row) {
	for len(lines) > 0 {
		cells, used := readRow(lines, separator)
		rows, lines = append(rows, row{lines[0], cells}), lines[used:]
	}
	return rows
}

// readRow returns the cells of the row that begins the lines, and how many lines it takes. A stray quote
// must not swallow the following rows, so only valid CSV continues on the next line.
func readRow(lines []line, separator rune) (cells []string, used int) {
	read := func(text string, lazy bool) ([]string, error) {
		r := csv.NewReader(strings.NewReader(text))
		r.Comma, r.LazyQuotes, r.TrimLeadingSpace = separator, lazy, separator != '\t'
		return r.Read()
	}
	text := lines[0].text
	for used = 1; strings.Count(text, `"`)%2 == 1 && used < min(len(lines), maxRowLines); used++ {
		text += "\n" + lines[used].text
	}
	cells, err := read(text, false)
	swallowsAddress := func(cell string) bool { return strings.Contains(cell, "\n") && hasAt(cell) }
	hasAllLines := strings.Count(strings.Join(cells, ""), "\n") == used-1
	if err != nil || !hasAllLines || slices.ContainsFunc(cells, swallowsAddress) {
		cells, _ = read(lines[0].text, true)
		used = 1
	}
	for i, cell := range cells {
		cells[i] = oneLine(cell)
	}
	return cells, used
}

func (p *parser) readTable(t table, choice *Choice) {
	for _, r := range t.head {
		p.skip(r.line, Heading)
	}
	if t.width == 1 {
		var lines []line
		for _, r := range t.rows {
			lines = append(lines, r.line)
		}
		p.readLines(lines)
		return
	}
	isGuess := false
	if choice != nil {
		t.taken = *choice
	} else if t.taken.Name+t.taken.FirstName+t.taken.LastName == 0 {
		isGuess = t.guessNames()
	}
	withAddresses := addressColumns(t.rows)
	t.hasLaterAddresses = slices.ContainsFunc(withAddresses, func(n int) bool { return n > t.taken.Email })
	p.Table = &Table{Taken: t.taken, NeedsEmail: choice == nil && t.taken.Email == 0 && len(withAddresses) > 0}
	for n := 1; n <= min(t.width, maxColumns); n++ {
		heading, example := cellAt(t.headings, n), cmp.Or(t.cellsOf(n)...)
		p.Table.Columns = append(p.Table.Columns, Column{shorten(heading, maxCellRunes), shorten(example, maxCellRunes)})
	}
	for _, r := range t.rows {
		if who, why := t.personOf(r.cells); why != "" {
			p.skip(r.line, why)
		} else {
			who.Guessed = isGuess
			p.add(r.line, who)
		}
	}
}

// cellAt returns "" if a row has no column with that number.
func cellAt(cells []string, number int) string {
	if number < 1 || number > len(cells) {
		return ""
	}
	return cells[number-1]
}

// cellsOf returns the cells of a column that are not empty.
func (t table) cellsOf(number int) (cells []string) {
	for _, r := range t.rows {
		if cell := cellAt(r.cells, number); cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

func (t table) personOf(cells []string) (who Person, _ Reason) {
	cell := cellAt(cells, t.taken.Email)
	switch addresses := addressesIn(cell); {
	case knownHeadings(cells) >= max(knownHeadings(t.headings), 1):
		return who, Heading // of a further page
	case strings.Join(cells[min(len(cells), t.width):], "") != "":
		return who, WrongColumns
	case len(addresses) > 1:
		return who, SeveralAddresses
	case cell != "" && (len(addresses) == 0 || splitAddress.MatchString(cell)):
		return who, BadAddress
	case cell == "" && len(cells) < t.taken.Email && slices.ContainsFunc(cells, hasAt):
		return who, WrongColumns
	}
	who = mailboxOf(cell)
	who.Name = cmp.Or(t.nameOf(cells), who.Name)
	who.Status = inactiveStatus(cellAt(t.headings, t.taken.Status), cellAt(cells, t.taken.Status))
	// A row that lacks cells may have moved a later column's address into this one.
	mayHaveShifted := t.hasLaterAddresses && len(cells) < t.width
	who.DoubtfulAddress = mayHaveShifted && cell != "" && !spells(who.Address, who.Name)
	return who, ""
}

func (t table) nameOf(cells []string) string {
	name, first, last := cellAt(cells, t.taken.Name), cellAt(cells, t.taken.FirstName), cellAt(cells, t.taken.LastName)
	if hasAt(name) {
		name = mailboxOf(name).Name
	}
	switch {
	case first != "" && last != "":
		return fullName(first, last)
	case (t.taken.FirstName == 0) != (t.taken.LastName == 0) && !strings.Contains(name, first+last):
		return fullName(cmp.Or(first, name), cmp.Or(last, name)) // "Name" is the other part, as in "Vorname;Name"
	}
	return cmp.Or(name, first, last)
}
