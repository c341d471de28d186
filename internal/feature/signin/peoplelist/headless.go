package peoplelist

import (
	"slices"
	"strings"
)

// findHeadlessTable finds the columns of a list without a known heading. It leaves a list to readLines if
// the lines differ in form, as typed ones do, and none can have somebody else's address.
func findHeadlessTable(lines []line) (t table, found bool) {
	for _, separator := range separators {
		all := splitRows(lines, separator)
		rows := slices.DeleteFunc(slices.Clone(all), func(r row) bool {
			return len(r.cells) < 2 || !slices.ContainsFunc(r.cells, isText) || hasRecipients(r.text)
		})
		columns := addressColumns(rows)
		if len(rows) < 2 || len(columns) == 0 {
			continue
		}
		t = table{rows: all}
		isUniform := len(rows) == len(all) &&
			!slices.ContainsFunc(rows, func(r row) bool { return len(r.cells) != len(rows[0].cells) })
		first := slices.IndexFunc(all, func(r row) bool { return hasAt(r.text) || addressWithoutAt.MatchString(r.text) })
		switch {
		case first > 0 && isHeader(all[first-1].cells, columns): // in an unknown language, so it may say "manager"
			t.head, t.headings, t.rows = all[:first], all[first-1].cells, all[first:]
		case len(columns) == 1 && isUniform:
			t.taken.Email = columns[0]
		case len(columns) == 1, !isUniform && !hasRivalAddresses(rows, columns):
			continue
		case isUniform && len(rows[0].cells) == 2: // a name and an address, in either order
			continue
		}
		for _, r := range rows {
			t.width = max(t.width, len(r.cells))
		}
		t.taken.Status = t.guessStatus()
		return t, true
	}
	return t, false
}

// addressColumns returns the numbers of the columns that have an address in any row.
func addressColumns(rows []row) (numbers []int) {
	for _, r := range rows {
		for i, cell := range r.cells[:min(len(r.cells), maxColumns)] {
			if hasAt(cell) && !slices.Contains(numbers, i+1) {
				numbers = append(numbers, i+1)
			}
		}
	}
	return numbers
}

// isHeader reports whether a row has a text above each column of addresses.
func isHeader(cells []string, columns []int) bool {
	return len(cells) > 1 && !slices.ContainsFunc(columns, func(n int) bool { return !isText(cellAt(cells, n)) })
}

// hasRivalAddresses reports whether several rows have addresses, and one has space for two.
func hasRivalAddresses(rows []row, columns []int) bool {
	withAddress, hasRivals := 0, false
	for _, r := range rows {
		if !hasAt(r.text) {
			continue
		}
		places := slices.DeleteFunc(slices.Clone(columns), func(n int) bool {
			return n > len(r.cells) || isText(r.cells[n-1])
		})
		withAddress, hasRivals = withAddress+1, hasRivals || len(places) > 1
	}
	return withAddress > 1 && hasRivals
}

// guessStatus returns the first column after the first one with text in which somebody is inactive.
func (t table) guessStatus() int {
	texts := t.textColumns()
	for _, n := range texts[min(1, len(texts)):] {
		if slices.ContainsFunc(t.cellsOf(n), isInactive) {
			return n
		}
	}
	return 0
}

// textColumns returns the columns that are not taken, and mostly have texts that may be names.
func (t table) textColumns() (numbers []int) {
	for n := 1; n <= min(t.width, maxColumns); n++ {
		cells := t.cellsOf(n)
		isFree := n != t.taken.Email && n != t.taken.Status && !slices.ContainsFunc(cells, hasAt)
		if isFree && 2*len(filter(cells, isText)) > len(cells) {
			numbers = append(numbers, n)
		}
	}
	return numbers
}

// guessNames takes the first column of text if it has whole names, and else the first two. It reports
// whether it has left out others.
func (t *table) guessNames() (isGuess bool) {
	texts := t.textColumns()
	if len(texts) == 0 {
		return false
	}
	if first := t.cellsOf(texts[0]); len(texts) == 1 || 2*len(filter(first, isWholeName)) >= len(first) {
		t.taken.Name = texts[0]
		return len(texts) > 1
	}
	t.taken.FirstName, t.taken.LastName = texts[0], texts[1]
	return len(texts) > 2
}

// guessName is guessNames for a single row.
func guessName(texts []string) (name string, isGuess bool) {
	switch {
	case len(texts) < 2:
		return strings.Join(texts, ""), false
	case isWholeName(texts[0]):
		return texts[0], true
	}
	return texts[0] + " " + texts[1], len(texts) > 2
}

func isWholeName(text string) bool {
	return strings.Contains(text, " ") || strings.IndexFunc(text, isHan) == 0
}
