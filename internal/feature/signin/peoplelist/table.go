package peoplelist

import (
	"cmp"
	"encoding/csv"
	"slices"
	"strings"
	"unicode"
)

const (
	// separators are in the order of preference.
	separators = "\t;,|"
	// maxTitleLines limits the lines above the header, and maxRowLines those of a row with line breaks in a cell.
	maxTitleLines, maxRowLines = 20, 20
)

type column int

const (
	otherColumn column = iota
	addressColumn
	nameColumn
	firstNameColumn
	lastNameColumn
)

// headings are in lower case, and have only letters. A heading such as "Manager's email" must match none.
var headings = map[column][]string{
	addressColumn: strings.Fields(`email emails mail emailaddress emailaddresses mailaddress emailid workemail
		businessemail primaryemail emailvalue emailaddressrequired emailadresse mailadresse courriel adresseemail correo
		correoelectrónico 邮箱 电子邮箱 邮箱地址 工作邮箱 企业邮箱 邮件 电子邮件 邮件地址 电子邮件地址`),
	nameColumn:      strings.Fields(`name names fullname displayname realname employeename nom nombre 姓名 名字 员工姓名`),
	firstNameColumn: strings.Fields(`first firstname firstnamerequired givenname forename vorname prénom prenom 名`),
	lastNameColumn: strings.Fields(`last lastname lastnamerequired familyname surname nachname apellido apellidos
		姓 姓氏`),
}

func columnOf(heading string) column {
	letters := strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, heading)
	for c, names := range headings {
		if slices.Contains(names, letters) {
			return c
		}
	}
	return otherColumn
}

type header struct {
	separator rune
	columns   []column
	known     int // columns other than otherColumn
}

func headerOf(cells []string, separator rune) header {
	h := header{separator: separator}
	for _, cell := range cells {
		c := columnOf(cell)
		if c != otherColumn {
			h.known++
		}
		h.columns = append(h.columns, c)
	}
	if slices.ContainsFunc(cells, hasAt) {
		h.known = 0
	}
	return h
}

// findHeader returns the first line that has a known heading, and its index. A person can be called "Nom",
// so one heading alone counts only above all addresses.
func findHeader(lines []line) (best header, at int, found bool) {
	belowAddress := false
	for i := range lines[:min(len(lines), maxTitleLines+1)] {
		for _, separator := range separators {
			cells, _ := readRow(lines[i:i+1], separator)
			if h := headerOf(cells, separator); h.known > best.known {
				best = h
			}
		}
		if best.known > 1 || best.known == 1 && !belowAddress {
			return best, i, true
		}
		best, belowAddress = header{}, belowAddress || hasAt(lines[i].text)
	}
	return best, 0, false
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

func (p *parser) readTable(h header, head, rows []line) {
	for _, l := range head {
		p.skip(l, Heading)
	}
	if len(h.columns) == 1 {
		p.readLines(rows)
		return
	}
	for len(rows) > 0 && !p.full {
		cells, used := readRow(rows, h.separator)
		if who, why := h.personOf(cells); why != "" {
			p.skip(rows[0], why)
		} else {
			p.add(rows[0], who)
		}
		rows = rows[used:]
	}
}

// cellsOf returns the cells of a kind of column that are not empty.
func (h header) cellsOf(row []string, kind column) (cells []string) {
	for i, cell := range row[:min(len(row), len(h.columns))] {
		if h.columns[i] == kind && cell != "" {
			cells = append(cells, cell)
		}
	}
	return cells
}

func (h header) personOf(row []string) (who Person, _ Reason) {
	switch {
	case headerOf(row, h.separator).known >= max(h.known, 1):
		return who, Heading // of a further page
	case strings.Join(row[min(len(row), len(h.columns)):], "") != "":
		return who, WrongColumns
	}
	cells := h.cellsOf(row, addressColumn)
	if !slices.Contains(h.columns, addressColumn) {
		cells = filter(row, hasAt)
	}
	addresses := addressesIn(strings.Join(cells, " "))
	switch {
	case len(addresses) > 1:
		return who, SeveralAddresses
	case len(addresses) == 0 && len(cells) > 0:
		return who, BadAddress
	case len(row) < len(h.columns) && len(addresses) == 0 && slices.ContainsFunc(row, hasAt):
		return who, WrongColumns
	case len(addresses) == 1:
		who = mailboxOf(cells[0])
		who.Address = addresses[0]
	}
	name, guessed := h.nameOf(row)
	who.Name, who.Guessed = cmp.Or(name, who.Name), guessed
	return who, ""
}

func (h header) nameOf(row []string) (name string, guessed bool) {
	cell := func(kind column) string { return cmp.Or(h.cellsOf(row, kind)...) }
	first, last := cell(firstNameColumn), cell(lastNameColumn)
	name = cell(nameColumn)
	if hasAt(name) {
		name = mailboxOf(name).Name
	}
	hasFirst, hasLast := slices.Contains(h.columns, firstNameColumn), slices.Contains(h.columns, lastNameColumn)
	switch {
	case first != "" && last != "":
		return fullName(first, last), false
	case hasFirst != hasLast && !strings.Contains(name, first+last): // "Name" is the other part, as in "Vorname;Name"
		return fullName(cmp.Or(first, name), cmp.Or(last, name)), false
	case hasFirst || hasLast || slices.Contains(h.columns, nameColumn):
		return cmp.Or(name, first, last), false
	}
	return guessName(h.cellsOf(row, otherColumn))
}

// guessName takes the first cell if it has several words, and else the first two.
func guessName(cells []string) (name string, guessed bool) {
	words := filter(cells, func(cell string) bool { return hasLetter(cell) && !hasAt(cell) })
	switch {
	case len(words) < 2:
		return strings.Join(words, ""), false
	case strings.Contains(words[0], " "), unicode.Is(unicode.Han, []rune(words[0])[0]):
		return words[0], true
	}
	return words[0] + " " + words[1], len(words) > 2
}
